"""MIT's KDC on loopback, for the realm TEST. Its files are in the current directory."""
import atexit
import glob
import os
import shutil
import socket
import subprocess

from rig import ROOT, eventually, reserve_port, skip_all, write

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


def use_kdc():
    """Unpacks the KDC, lets this process and its children find it, and returns the folder of its libraries."""
    if subprocess.run(["bash", "-c", 'root=$0 && . "$root/tests/support/kdc.sh" && unpack_kdc', ROOT], capture_output=True).returncode:
        skip_all("apt-get cannot download MIT's KDC")
    unpacked = f"{ROOT}/build/kerberos/usr"
    [libraries] = glob.glob(f"{unpacked}/lib/*-linux-gnu")
    os.environ.update(PATH=f"{os.environ['PATH']}:{unpacked}/bin:{unpacked}/sbin", SASL_PATH=f"{libraries}/sasl2")
    return libraries


class Kdc:
    def __init__(self):
        self.port, libraries = reserve_port(), use_kdc()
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
