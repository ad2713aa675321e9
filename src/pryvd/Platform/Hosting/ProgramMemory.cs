using System.Globalization;
using System.Runtime.Versioning;

namespace Pryvd.Hosting;

/// <summary>
/// Before the kernel kills a process for lack of memory, it evicts the code of all programs, which then stall on the disk for a
/// minute or more. A daemon or guard that stalls like this loses its leases.
/// </summary>
[SupportedOSPlatform("linux")]
public static class ProgramMemory
{
    /// <summary>MLOCK_ONFAULT: only pages that the program uses are locked, so it needs no more memory than before.</summary>
    private const uint OnFault = 1;

    private const int InodeField = 4;

    /// <summary>Keeps the executable and the libraries that are loaded by now in memory.</summary>
    /// <returns>Null, or the reason why some of them can still be evicted.</returns>
    public static string? Lock()
    {
        var mappings = File.ReadLines("/proc/self/maps")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[InodeField] != "0" && fields[1] is ['r', _, _, 'p'])
            .Select(fields => (Range: fields[0].Split('-'), IsCode: fields[1][2] == 'x', Inode: fields[InodeField]))
            .ToList();
        var programs = mappings.Where(mapping => mapping.IsCode).Select(mapping => mapping.Inode).ToHashSet();
        string? error = null;
        foreach (var (range, _, _) in mappings.Where(mapping => programs.Contains(mapping.Inode)))
        {
            var start = Parse(range[0]);
            error = Libc.LockMemory(start, Parse(range[1]) - start, OnFault) == 0 ? error : Libc.LastError();
        }

        return error;
    }

    private static nuint Parse(string address) => nuint.Parse(address, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
