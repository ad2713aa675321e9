using Pryvd.Guard.Isolation;

namespace Pryvd.Guard;

/// <summary>Forwards network ports to the programs of component clones that run in isolation.</summary>
internal sealed partial class Runs
{
    private readonly Dictionary<RunKey, PortForwarder> _forwarders = [];

    private void StartForwarding(Run run)
    {
        if (run.Record.Forwarding is { Ports.Count: > 0 } forwarding && !_forwarders.ContainsKey(run.Key))
        {
            _forwarders[run.Key] = new PortForwarder(run.Key, run.Record.Run.Pid, forwarding, log);
            _forwarders[run.Key].Start();
        }
    }

    private void StopForwarding(Run run)
    {
        if (_forwarders.Remove(run.Key, out var forwarder))
        {
            forwarder.Stop();
        }
    }
}
