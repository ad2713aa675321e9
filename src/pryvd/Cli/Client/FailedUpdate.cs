using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>
/// Reports a component update that failed and is being rolled back. Shows the output of the process that failed, and the
/// component version that runs after the rollback.
/// </summary>
/// <param name="versions">For each component, the version that the command applied.</param>
internal sealed class FailedUpdate(Call call, IReadOnlyDictionary<string, long> versions)
{
    /// <summary>
    /// How long a rollback must appear halted before the CLI reports it as halted. Just after a rollback starts, the instance
    /// statuses still describe the failed version, so the rollback may wrongly appear halted.
    /// </summary>
    private static readonly TimeSpan HaltGracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>Returns the components that are rolled back, because one of them has failed.</summary>
    public List<Component> FindRolledBack(IReadOnlyDictionary<string, Component> now) => [.. now.Values.Where(IsRolledBack)];

    /// <summary>Waits for the rollback to finish, so that the error message names the version that is actually running.</summary>
    public async Task<CliException> ReportAsync(List<Component> failed)
    {
        var cause = await LastOutput.ShowFailure(call, failed) ?? failed[0];
        var deadline = Deadline.In(call.LongTimeout);
        Deadline? halted = null;
        List<Component> components = [];
        var follow = new ComponentFollow(call, [.. versions.Keys]) { InterruptHint = "it is being rolled back" };
        await follow.Until(now =>
        {
            components = [.. now.Values];
            var states = components.Where(IsRolledBack).Select(component => component.Update.State).ToList();
            halted = states.Contains("halted") ? halted ?? Deadline.In(HaltGracePeriod) : null;
            var isOver = !states.Contains("rolling_back") && halted is not { IsExpired: false };
            return Task.FromResult(isOver || deadline.IsExpired);
        });

        var rolledBack = components.FindAll(IsRolledBack);
        var unfinished = rolledBack.Find(component => component.Update.State != "rolled_back");
        var others = rolledBack.Select(component => component.Name).Where(name => name != cause.Name).ToList();
        var kept = components.Where(item => item.Version == versions[item.Name]).Select(item => item.Name).ToList();
        string[] sentences =
        [
            $"Version {versions[cause.Name]} of {cause.Name} failed and {(unfinished is null ? "was" : "is being")} rolled back "
                + $"automatically: {Sentence.WithPeriod(cause.Update.Reason)}",
            others.Count > 0 ? $"Also rolled back: {string.Join(", ", others)}." : "",
            kept.Count > 0 ? $"Not rolled back: {string.Join(", ", kept)}." : "",
            unfinished is null ? "" : $"The rollback of {unfinished.Name} has not finished.",
            .. await DescribeDataAsync(rolledBack),
        ];
        return CliException.Failed(
            string.Join(' ', sentences.Where(sentence => sentence.Length > 0)),
            $"'{Suggestion.History.For(cause.Name)}' shows the versions, and '{Suggestion.Logs.For(cause.Name)}' shows the output "
                + "of the services. Then apply a corrected file"
        );
    }

    /// <summary>Says for each project with data whether its new version has run on that data.</summary>
    public async Task<IEnumerable<string>> DescribeDataAsync(IEnumerable<Component> components)
    {
        var sentences = new List<string>();
        foreach (var component in components.Where(item => item.Update is not null))
        {
            sentences.Add(await DescribeDataAsync(component.Name));
        }

        return sentences.Where(sentence => sentence.Length > 0);
    }

    private async Task<string> DescribeDataAsync(string name)
    {
        var current = await ProjectReport.ReadAsync(call, new GetComponentRequest { Name = name, WithEffectOnData = true });
        var remedy =
            $"any changes that it made remain. To undo them and all later writes, run '{Suggestion.Rollback.For(name)} --data'.";
        return current?.Component.Update?.Data switch
        {
            "used" => $"The new version was started on the data of {name}, and {remedy}",
            "unknown" => $"The new version may have run on the data of {name}, and {remedy}",
            "untouched" => $"The new version has not changed the data of {name}.",
            _ => "",
        };
    }

    private bool IsRolledBack(Component component) =>
        component.Update is { Failed: > 0 } update && update.Failed == versions[component.Name];
}
