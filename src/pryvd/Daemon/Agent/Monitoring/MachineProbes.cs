using Pryvd.Agent.Runner;
using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Finds out whether this machine can still run its instances, without asking them. It probes only while the node has an instance
/// or a copy that takes part in automatic failovers.
/// </summary>
internal sealed class MachineProbes
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly FaultProbe _disk = new();
    private readonly FaultProbe _engine = new();

    /// <summary>The worst fault that has lasted, or null.</summary>
    public NodeWarning? Fault => _disk.Fault ?? _engine.Fault;

    public static NodeWarning CreateFault(string subject, string detail) =>
        new(NodeWarningKind.MachineFault, subject) { Detail = detail };

    public PeriodicTask Periodic(AgentContext context)
    {
        var disk = new DiskProbe();
        return new("probing the disk and the container engine", Interval, _ =>
        {
            var (state, self) = (context.Session.Store.Read().State, context.Self);
            var specs = state
                .Running.Assignments.On(self.Node)
                .Concat(state.Running.Assignments.StandbysOn(self.Node))
                .Select(assignment => assignment.Spec)
                .Where(spec => spec.IsLeased)
                .ToList();
            _disk.Tick(
                isNeeded: specs.Exists(spec => spec.KeepsData),
                () =>
                    disk.Run(self.Paths.Homes, specs.Where(spec => spec.KeepsData).Select(spec => self.Paths.HomesOf(spec.Name))),
                disk.FindHang
            );
            _engine.Tick(
                isNeeded: specs.Exists(spec => spec.ProcessSpecs.Any(process => process.Image is not null)),
                () => PingEngine(context),
                EngineFault
            );
            return Task.CompletedTask;
        });
    }

    private static NodeWarning EngineFault() =>
        CreateFault(MachineFaults.Engine, "its container engine does not answer. Check 'systemctl status docker podman' there");

    private static NodeWarning? PingEngine(AgentContext context)
    {
        try
        {
            context.Images.Engine.Send("GET", "/_ping").Dispose();
            return null;
        }
        catch (GuardException)
        {
            return EngineFault();
        }
    }
}
