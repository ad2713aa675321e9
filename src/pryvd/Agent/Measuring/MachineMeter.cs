namespace Pryvd.Agent.Measuring;

/// <summary>Reads the resource usage of the entire machine from the kernel.</summary>
internal sealed class MachineMeter(ProcFile files, string dataDir)
{
    private const double TicksPerSecond = 100;
    private const double Kilo = 1_024;

    /// <summary>
    /// Columns of /proc/stat: user, nice, system, irq, softirq and steal. Idle time is excluded, and so is guest time, which is
    /// already part of user time.
    /// </summary>
    private static readonly int[] _busy = [1, 2, 3, 6, 7, 8];

    /// <summary>Returns the samples and the machine's capacity.</summary>
    /// <param name="subject">The node's subject name.</param>
    public (IEnumerable<Measured> Measured, (double Cpu, double Memory, double Disk) Most) Read(string subject, Rates rates)
    {
        var processors = files.Read("/proc/stat");
        var ticks = 0.0;
        foreach (var place in _busy)
        {
            ticks += ProcFile.Number(processors, place);
        }

        var memory = files.Read("/proc/meminfo");
        var (all, available) = (ProcFile.After(memory, "MemTotal:"u8) * Kilo, ProcFile.After(memory, "MemAvailable:"u8) * Kilo);
        var disk = new DriveInfo(dataDir);
        return (
        [
            new(subject, Measure.Cpu, rates.Of(subject, Measure.Cpu, ticks / TicksPerSecond)),
            new(subject, Measure.Memory, all - available),
            new(subject, Measure.Disk, disk.TotalSize - disk.TotalFreeSpace),
            new(subject, Measure.Network, rates.Of(subject, Measure.Network, NetworkMeter.Bytes(files.Read("/proc/net/dev"), NetworkMeter.IsOfMachine))),
        ], (Environment.ProcessorCount, all, disk.TotalSize));
    }
}
