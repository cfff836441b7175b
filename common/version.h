/* The version of this build. Constant: any thread. */
#ifndef SKIFF_COMMON_VERSION_H
#define SKIFF_COMMON_VERSION_H

/* The release and the commit, as in "0.2.0+1078a5b". The release alone if the sources do not say which commit they are. */
extern const char SKIFF_VERSION[];

#endif
