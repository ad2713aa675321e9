namespace Pryvd.Agent.Monitoring;

/// <summary>Reads the resource usage of the entire machine from the kernel.</summary>
internal sealed class MachineMeter(ProcFile files, string dataDir)
{
    private const double TicksPerSecond = 100;
    private const double Kilo = 1_024;

    /// <summary>
    /// The columns of /proc/stat that count as busy CPU time: user, nice, system, irq, softirq and steal. Guest time is left out
    /// because user time already includes it.
    /// </summary>
    private static readonly int[] _busyColumns = [1, 2, 3, 6, 7, 8];

    /// <summary>Returns the metric samples and the machine's capacity.</summary>
    /// <param name="subject">The node's name in metrics, such as node/n1.</param>
    public (IEnumerable<MetricSample> Measured, (double Cpu, double Memory, double Disk) Most) Read(string subject, Rates rates)
    {
        var processors = files.Read("/proc/stat");
        var ticks = 0.0;
        foreach (var index in _busyColumns)
        {
            ticks += ProcFile.Number(processors, index);
        }

        var memory = files.Read("/proc/meminfo");
        var (all, available) = (ProcFile.After(memory, "MemTotal:"u8) * Kilo, ProcFile.After(memory, "MemAvailable:"u8) * Kilo);
        var disk = new DriveInfo(dataDir);
        return (
            [
                new(subject, MetricKind.Cpu, rates.PerSecond(subject, MetricKind.Cpu, ticks / TicksPerSecond)),
                new(subject, MetricKind.Memory, all - available),
                new(subject, MetricKind.Disk, disk.TotalSize - disk.TotalFreeSpace),
                new(
                    subject,
                    MetricKind.Network,
                    rates.PerSecond(
                        subject,
                        MetricKind.Network,
                        NetworkMeter.Bytes(files.Read("/proc/net/dev"), NetworkMeter.IsPhysicalDevice)
                    )
                ),
            ],
            (Environment.ProcessorCount, all, disk.TotalSize)
        );
    }
}
