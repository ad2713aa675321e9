using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Hosting;

namespace Pryvd.Cli.Client;

/// <summary>
/// Shows the progress of a project. On a terminal each service has one line that is updated in place. A log gets a line only
/// when an instance fails.
/// </summary>
internal sealed class ServiceProgress(Call call, InstanceLines lines)
{
    /// <summary>The watch has only the states of instances, so those of services are polled.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly HashSet<string> _failed = new(StringComparer.Ordinal);
    private Task<GetComponentReply?>? _poll;
    private Deadline _nextPoll = Deadline.In(TimeSpan.Zero);

    /// <summary>Never waits for the poll, which is slow while a node does not answer.</summary>
    public async Task ShowAsync(Component component)
    {
        if (!call.Terminal.Colours)
        {
            _failed.UnionWith(component.Instances.Where(HasFailed).Select(instance => instance.Id));
            lines.Show(component.Instances.Where(instance => _failed.Contains(instance.Id)));
            return;
        }

        if (_poll is { IsCompleted: true })
        {
            Draw(await _poll);
            (_poll, _nextPoll) = (null, Deadline.In(PollInterval));
        }

        if (_poll is null && _nextPoll.IsExpired)
        {
            _poll = ProjectReport.ReadAsync(call, component.Name, withParts: true);
        }
    }

    /// <summary>Leaves the final states on a terminal.</summary>
    public async Task FinishAsync(Component component) =>
        Draw(call.Terminal.Colours ? await ProjectReport.ReadAsync(call, component.Name, withParts: true) : null);

    private static bool HasFailed(Instance instance) =>
        ComponentFormatter.HasExited(instance) || ComponentFormatter.NeedsOperator(instance) || instance.State == "unhealthy";

    private void Draw(GetComponentReply? reply)
    {
        var services = reply is null ? [] : ServiceStatus.ListOf(reply.Component);
        if (services.Count == 0)
        {
            return;
        }

        var width = services.Max(service => service.Name.Length);
        lines.Show(services.ToDictionary(service => service.Name, Line, StringComparer.Ordinal));

        string Line(ServiceStatus service) =>
            $"{service.Name.PadRight(width)}  {service.State, -10} {service.Healthy}  {service.Nodes}  {service.Detail}".TrimEnd();
    }
}
