using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Cli.Printing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Calling;

/// <summary>Waits until all processes of a stopped or deleted component have exited.</summary>
internal sealed class EndWait(Call call, string name)
{
    private readonly Deadline _end = Deadline.In(call.LongTimeout);

    /// <summary>
    /// Waits until all instances have stopped. An instance can write until it exits, and the user may copy its data next.
    /// </summary>
    /// <exception cref="CliException">The wait timed out, or the component was started or deleted in the meantime.</exception>
    public async Task Stopped()
    {
        var lines = new InstanceLines(call);
        IReadOnlyList<Instance> away = [];
        await new ComponentFollow(call, name) { IfLeft = $"'pryvd component show {name}' shows the progress" }.Until(now =>
        {
            if (now.GetValueOrDefault(name) is not { Stopped: true } component)
            {
                throw new CliException(ExitCode.Conflict, $"{name} was started or deleted in the meantime.", $"'pryvd component show {name}' shows what runs now");
            }

            lines.Show(component.Instances);
            away = [.. component.Instances.Where(instance => instance.State == ComponentText.Unknown)];
            var left = component.Instances.FirstOrDefault(instance => instance.Missing != "");
            return left is not null && _end.IsOver
                ? throw CliException.Failed($"{name} is being stopped, but after {DurationText.Of(call.LongTimeout)} {ComponentText.Missing(left)}.", "the cluster keeps stopping it; --timeout waits longer, --detach does not wait")
                : Task.FromResult(left is null);
        });
        away.ToList().ForEach(instance => Report.Note(call.Terminal, $"{instance.Id} may still run: {instance.Detail}."));
    }

    /// <summary>
    /// Waits until the component is deleted. A timeout is not an error, because the deletion continues in the cluster.
    /// </summary>
    public Task Gone() => new ComponentFollow(call, name) { IsOfDeleted = true }.Until(now =>
    {
        if (now.GetValueOrDefault(name) is not { Deleting: true, Instances: var left })
        {
            // A component that is not being deleted is a new one with the same name.
            return Task.FromResult(true);
        }

        var isAway = left.Count > 0 && left.All(instance => instance.State == ComponentText.Unknown);
        if (isAway || _end.IsOver)
        {
            Report.Note(call.Terminal, isAway ? $"the deletion of {name} completes when the {(left.Count == 1 ? "node" : "nodes")} of {string.Join(", ", left.Select(instance => instance.Id))} can be reached."
                : $"after {DurationText.Of(call.LongTimeout)} {name} is still being deleted{(left.Count > 0 ? $": {ComponentText.Line(left[0])}" : "")}; the deletion continues in the background.");
        }

        return Task.FromResult(isAway || _end.IsOver);
    });
}
