using System.Diagnostics;
using EndToEnd.Harness;

namespace EndToEnd.Faults.Lab;

/// <summary>Hosts in network namespaces on a userspace switch that delays frames per pair of hosts.</summary>
public sealed class SlowNetwork : IDisposable
{
    private const int Terminate = 15;
    private static int _instanceCount;

    private readonly string _prefix = $"ps{Environment.ProcessId}x{Interlocked.Increment(ref _instanceCount)}";
    private readonly Process _switch;
    private readonly int _hosts;

    /// <param name="hosts">The number of hosts.</param>
    /// <param name="delays">One-way delays in the format of switch.py, FROM-TO=MILLISECONDS, with hosts numbered from 1, and loss=PERCENT.</param>
    public SlowNetwork(int hosts, params string[] delays)
    {
        _hosts = hosts;
        string[] line = [Shell.Script("switch.py"), _prefix, $"{hosts}", .. delays];
        _switch = Process.Start(new ProcessStartInfo("python3", line) { RedirectStandardOutput = true })!;
        Orphans.Adopt(_switch);
        Assert.Equal("ready", _switch.StandardOutput.ReadLine());
    }

    public Habitat[] Habitats =>
        [.. Enumerable.Range(1, _hosts).Select(host => LabNetwork.HabitatIn($"{_prefix}-{host}", $"10.78.0.{host}"))];

    /// <summary>Limits what each host sends, with a queue of 50 ms.</summary>
    public void LimitRate(string rate)
    {
        foreach (var host in Enumerable.Range(1, _hosts))
        {
            Shell.Run(
                "tc",
                "-n",
                $"{_prefix}-{host}",
                "qdisc",
                "replace",
                "dev",
                "tap0",
                "root",
                "tbf",
                "rate",
                rate,
                "burst",
                "32kb",
                "latency",
                "50ms"
            );
        }
    }

    public void Dispose()
    {
        Signals.Send(_switch, Terminate);
        _switch.WaitForExit();
        _switch.Dispose();
    }
}
