#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

extern char edata, end;

/* At each start, the .NET runtime unpacks its type tables into the program's uninitialized data. Huge pages save thousands of page
   faults there. The call must precede the runtime, so it cannot be written in C#. If the kernel has no huge pages, the call fails
   and the program starts more slowly. */
__attribute__((constructor)) static void use_huge_pages(void)
{
    uintptr_t page = sysconf(_SC_PAGESIZE);
    uintptr_t start = ((uintptr_t)&edata + page - 1) / page * page;
    madvise((void *)start, (uintptr_t)&end - start, MADV_HUGEPAGE);
}
