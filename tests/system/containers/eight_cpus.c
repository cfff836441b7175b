/* Preloaded by limits.sh. On a machine with two CPUs a node has one shard whatever its quota is, so this reports eight. */
#include <sched.h>

int sched_getaffinity(pid_t, size_t cpusetsize, cpu_set_t *cpuset)
{
    CPU_ZERO_S(cpusetsize, cpuset);
    for (size_t cpu = 0; cpu < 8; cpu++) CPU_SET_S(cpu, cpusetsize, cpuset);
    return 0;
}
