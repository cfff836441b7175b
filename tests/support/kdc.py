"""MIT's KDC on loopback, for the realm TEST, after use_kdc of kdc.sh. Its files are in the current directory."""
import atexit
import os
import shutil
import socket
import subprocess

from rig import eventually, reserve_port, write

PROFILE = """[libdefaults]
default_realm = TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
udp_preference_limit = 1
[realms]
TEST = {{
  kdc = 127.0.0.1:{port}
  kdc_listen = ""
  kdc_tcp_listen = 127.0.0.1:{port}
  database_name = {here}/principals
  key_stash_file = {here}/stash
}}
[logging]
kdc = FILE:{here}/kdc.log
[dbmodules]
db_module_dir = {libraries}/krb5/plugins/kdb
"""


class Kdc:
    def __init__(self):
        self.port, libraries = reserve_port(), os.environ["KDC_LIBRARIES"]
        self.profile = write("krb5.conf", PROFILE.format(port=self.port, here=os.getcwd(), libraries=libraries))
        os.environ.update(KRB5_CONFIG=self.profile, KRB5CCNAME=f"FILE:{os.getcwd()}/tickets")
        self.environment = {**os.environ, "KRB5_KDC_PROFILE": self.profile, "LD_LIBRARY_PATH": libraries}
        self.run("kdb5_util", "create", "-s", "-P", "master", "-r", "TEST")
        self.start()

    def run(self, program, *arguments):
        """Debian 13 has some of the programs only with a suffix until they are installed."""
        subprocess.run([shutil.which(f"{program}.mit") or program, *arguments], env=self.environment, check=True, capture_output=True)

    def start(self):
        self.process = subprocess.Popen(["krb5kdc", "-n"], env=self.environment, stderr=subprocess.DEVNULL)
        atexit.register(self.process.kill)
        eventually(lambda: socket.create_connection(("127.0.0.1", self.port))).close()

    def stop(self):
        self.process.kill()
        self.process.wait()

    def add(self, principal, *options):
        """Writes its keytab, which is named after its first part."""
        self.run("kadmin.local", "addprinc", "-randkey", *options, principal)
        self.change_key(principal, principal.split("/")[0])

    def change_key(self, principal, keytab):
        self.run("kadmin.local", "ktadd", "-k", f"{keytab}.keytab", principal)

    def log_in(self, user):
        self.run("kinit", "-k", "-t", f"{user}.keytab", user)
