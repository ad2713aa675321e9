using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Waits until all processes of a stopped or deleted component have exited.</summary>
internal sealed class EndWait(Call call, string name)
{
    private readonly Deadline _deadline = Deadline.In(call.LongTimeout);

    /// <summary>Waits until all instances have stopped, so that the user can safely copy their data afterwards.</summary>
    /// <exception cref="CliException">The wait timed out, or the component was started or deleted in the meantime.</exception>
    public async Task Stopped()
    {
        var lines = new InstanceLines(call);
        IReadOnlyList<Instance> unreachable = [];
        await new ComponentFollow(call, name) { InterruptHint = $"'{Suggestion.Show.For(name)}' shows the progress" }.Until(now =>
        {
            if (now.GetValueOrDefault(name) is not { Stopped: true } component)
            {
                throw new CliException(
                    ExitCode.Conflict,
                    $"{name} was started or deleted in the meantime.",
                    $"'{Suggestion.Show.For(name)}' shows the current state"
                );
            }

            lines.Show(component.Instances);
            unreachable = [.. component.Instances.Where(instance => instance.State == ComponentFormatter.Unknown)];
            var remaining = component.Instances.FirstOrDefault(instance => instance.Missing != "");
            return remaining is not null && _deadline.IsExpired
                ? throw CliException.Failed(
                    $"{name} is being stopped, but after {DurationText.Format(call.LongTimeout)} {ComponentFormatter.Missing(call, remaining)}.",
                    "the cluster keeps stopping the project. Use --timeout to wait longer, or --detach to skip waiting"
                )
                : Task.FromResult(remaining is null);
        });
        unreachable.ToList().ForEach(instance => Report.Note(call.Terminal, $"{instance.Id} may still run: {instance.Detail}."));
    }

    /// <summary>
    /// Waits until the component is deleted. A timeout is not an error, because the deletion continues in the cluster.
    /// </summary>
    public Task Deleted() =>
        new ComponentFollow(call, name) { IncludesDeleting = true }.Until(now =>
        {
            if (now.GetValueOrDefault(name) is not { Deleting: true, Instances: var remaining })
            {
                // The deletion is complete. If a component with this name exists and is not being deleted, it was created
                // afterwards.
                return Task.FromResult(true);
            }

            var isUnreachable = remaining.Count > 0 && remaining.All(instance => instance.State == ComponentFormatter.Unknown);
            if (isUnreachable || _deadline.IsExpired)
            {
                var nodes = remaining.Count == 1 ? "node" : "nodes";
                var firstRemaining = remaining.Count > 0 ? $": {ComponentFormatter.Line(call, remaining[0])}" : "";
                Report.Note(
                    call.Terminal,
                    isUnreachable
                        ? $"the deletion of {name} completes when the {nodes} of {string.Join(", ", remaining.Select(instance => call.NameOf(instance.Id)))} can be reached."
                        : $"after {DurationText.Format(call.LongTimeout)} {name} is still being "
                            + $"deleted{firstRemaining}; the deletion continues in the background."
                );
            }

            return Task.FromResult(isUnreachable || _deadline.IsExpired);
        });
}
