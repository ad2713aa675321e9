using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Cli.Client;

/// <summary>Looks up instances that have lost their data, for the arguments and prompts of commands.</summary>
internal static class LostInstances
{
    /// <summary>
    /// Whether the restore target is a node name rather than a folder. It is a node name only if the instance has lost its data
    /// and a node with that name exists.
    /// </summary>
    public static async Task<bool> IsTargetNode(Call call, string subject, string node)
    {
        if (!InstanceId.TryParse(subject, out var id) || node.Contains('/'))
        {
            return false;
        }

        var nodes = await call.Read(options => call.Daemon.Nodes.ListNodesAsync(new ListNodesRequest(), options));
        if (!nodes.Nodes.Any(item => item.Name == node))
        {
            return false;
        }

        if (await Find(call, $"{id.First}") is not null)
        {
            return true;
        }

        Report.Note(
            call.Terminal,
            $"{node} is treated as a folder, not a node, because {subject} still has its data. To move the project to "
                + $"that node, run '{Suggestion.Move.For(subject)} --to {node}'."
        );
        return false;
    }

    /// <summary>
    /// Describes how to recover an instance's lost data, as an alternative to starting with empty data. Returns null if no option
    /// is known.
    /// </summary>
    public static async Task<string?> RecoveryOption(Call call, string subject) =>
        await Find(call, subject) is not { } lost
            ? null
            : LostData.DescribeNewerData(lost, ms => call.Output.Time(ms))
                ?? (
                    lost.SavedMs > 0
                        ? $"'{Suggestion.BackupRestore.For(subject)}' restores its backup of {call.Output.Time(lost.SavedMs)}"
                        : null
                );

    private static async Task<Instance?> Find(Call call, string subject) =>
        (await Pages.All(call, new ListComponentsRequest()))
            .Components.SelectMany(component => component.Instances)
            .FirstOrDefault(instance => LostData.NeedsRestore(instance) && LostData.SubjectOf(instance) == subject);
}
