# The program prints the script, so it always fits the installed version.
/usr/bin/skiff completion fish | source
