using EndToEnd.Faults.Lab;
using EndToEnd.Harness;

namespace EndToEnd.Faults;

/// <summary>
/// Injects a seeded sequence of faults into daemons in network namespaces. A machine has at most one fault of its own at a time.
/// </summary>
internal sealed class ChaosSchedule(int seed, IReadOnlyList<Node> nodes, LabNetwork network, Action<string> log)
{
    private static readonly TimeSpan MaxFaultDuration = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxCalmDuration = TimeSpan.FromMilliseconds(700);

    private readonly Random _random = new(seed);
    private readonly HashSet<int> _frozen = [];

    /// <summary>
    /// Repeatedly injects a fault, waits and repairs it. Sometimes the next fault is injected before the repair.
    /// </summary>
    public async Task RunAsync(TimeSpan time)
    {
        using var end = new CancellationTokenSource(time);
        while (!end.IsCancellationRequested)
        {
            InjectFault(_random.Next(nodes.Count));
            await WaitAsync(MaxFaultDuration, end.Token);
            if (_random.Next(3) > 0)
            {
                await RepairAsync();
                await WaitAsync(MaxCalmDuration, end.Token);
            }
        }

        await RepairAsync();
    }

    /// <summary>Heals the network, resumes all paused processes and restarts all stopped daemons.</summary>
    public async Task RepairAsync()
    {
        network.Heal();
        foreach (var node in Enumerable.Range(0, nodes.Count))
        {
            network.PlugIn(node);
            if (_frozen.Remove(node))
            {
                nodes[node].Resume();
            }
        }

        await Task.WhenAll(nodes.Where(n => !n.IsRunning).Select(n => n.StartAsync()));
    }

    private void InjectFault(int node)
    {
        var fault = _random.Next(7);
        log($"fault {fault} at {nodes[node].Name}");
        switch (fault)
        {
            case 0 or 1:
                Kill(node);
                break;
            case 2:
                Freeze(node);
                break;
            case 3:
                network.Isolate(node);
                break;
            case 4:
                network.Cut(node, Other(node));
                break;
            case 5:
                network.Unplug(node);
                break;
            default:
                Enumerable.Range(0, nodes.Count).Where(_ => _random.Next(2) == 0).ToList().ForEach(Kill);
                break;
        }
    }

    private void Kill(int node)
    {
        _frozen.Remove(node);
        if (nodes[node].IsRunning)
        {
            nodes[node].Kill();
        }
    }

    private void Freeze(int node)
    {
        if (nodes[node].IsRunning && _frozen.Add(node))
        {
            nodes[node].Pause();
        }
    }

    private int Other(int node) => (node + 1 + _random.Next(nodes.Count - 1)) % nodes.Count;

    /// <summary>
    /// Waits for a duration drawn from the seed. The delay is part of the schedule, not a wait for a condition.
    /// </summary>
    private async Task WaitAsync(TimeSpan maxDuration, CancellationToken end)
    {
        var time = maxDuration * _random.NextDouble();
        await Task.Delay(time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
