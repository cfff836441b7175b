/* Replaces broker/main.c in the static program. */
#include "broker/cli/command/cli.h"
#include "common/array.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The libraries' licences must go with every copy of the program. */
static const unsigned char licenses[] = {
#embed LICENSES_FILE
};

/* A distribution's OpenSSL knows where the trusted certificates are. This one has to be told, also for libcurl and librdkafka. */
static void find_system_certificates(void)
{
    static const char *const BUNDLES[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine, macOS */
    };
    for (size_t i = 0; i < ARRAY_COUNT(BUNDLES) && !getenv("SSL_CERT_FILE"); i++)
        if (access(BUNDLES[i], R_OK) == 0) (void)setenv("SSL_CERT_FILE", BUNDLES[i], 0);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--licenses") == 0) return fwrite(licenses, sizeof licenses, 1, stdout) != 1;
    find_system_certificates();
    return cli_main(argc, argv);
}
