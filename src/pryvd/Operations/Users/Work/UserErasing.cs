using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>What this node does to delete all data of a user, beside the hooks of the component.</summary>
internal sealed class UserErasing(AgentParts parts, BackupPrograms programs)
{
    /// <summary>Before what was deleted.</summary>
    private const char Gone = UserEraseJob.Gone;

    /// <summary>For the rounds of a standby. They go on after it.</summary>
    private static readonly TimeSpan StandbyPatience = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public IEnumerable<WorkKind> Kinds => [programs.KindOf(JobWork.UserForget, ForgetAsync), new(JobWork.UserRemains, CleanAsync)];

    private async Task<string> ForgetAsync(WorkAsk ask, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        var settings = BackupSettings.Of(state.Vars);
        var order = new BackupOrder
        {
            Action = BackupOrder.Forget,
            Subject = UserEraseJob.SubjectOf(ask.Job),
            Tags = SavedCopy.TagsOf(Places.NameOf(state.Cluster!), "", 0),
            Paths = [.. ask.Work.Command.Split(' '), SavedCopy.ClusterSubject],
            Keep = settings.Keep,
            Schedule = settings.Schedule,
            Subjects = BackupSubjects.Create(BackupJob.Scheduled(state), BackupJob.Unscheduled(state)),
        };
        return (await programs.RunAsync(ask, _ => Task.FromResult<SaveOrder>(new("/", order)), cancel).ConfigureAwait(false)).Replace(Forgetting.Separator, '\n');
    }

    /// <summary>Cleans what this node has beside the homes of these instances, or in place of them, and of the user alone.</summary>
    /// <returns>One thing a line: what was deleted after a plus, and what is left after the time at which it ends.</returns>
    private async Task<string> CleanAsync(WorkAsk ask, CancellationToken cancel)
    {
        var (lines, state) = (new List<string>(), parts.Session.Store.Read().State);
        foreach (var folder in Directory.Exists(parts.Self.Paths.UserBackups) ? Directory.GetDirectories(parts.Self.Paths.UserBackups).SelectMany(Directory.GetDirectories).Select(folder => $"{folder}/{UserEraseJob.SubjectOf(ask.Job)}").Where(Directory.Exists) : [])
        {
            // On its way to a backup or from one. No such job works on the user now.
            WholeFolder.Delete(folder);
        }

        foreach (var instance in ask.Work.Command.Split(' ').Select(name => InstanceId.TryParse(name, out var parsed) ? parsed : throw new WorkException($"{name} is no instance")))
        {
            var (home, above) = (parts.Self.Paths.Home(instance), Path.GetDirectoryName(parts.Self.Paths.Home(instance))!);

            // First the standby: its rounds may put something aside.
            if (Directory.Exists(parts.Self.Paths.Standby(instance)))
            {
                lines.AddRange(await CleanStandbyAsync(state, instance, cancel).ConfigureAwait(false));
            }

            foreach (var folder in (Directory.Exists(above) ? Directory.GetDirectories(above, $"{Path.GetFileName(home)}.*") : []).Order(StringComparer.Ordinal))
            {
                var name = Path.GetFileName(folder);

                // A copy that a move makes becomes equal to the home.
                if (!InstanceId.TryParse($"{instance.Component}/{name}", out _) && !new[] { AgentPaths.StandbyMark, AgentPaths.CopyingMark, ".copy-" }.Any(mark => name.Contains(mark, StringComparison.Ordinal)))
                {
                    lines.Add(OfFormer(folder));
                }
            }
        }

        return string.Join('\n', lines.Concat(Output(ask)));
    }

    /// <summary>Nobody can take one user out of what programs print.</summary>
    private IEnumerable<string> Output(WorkAsk ask)
    {
        var instances = ask.Work.Command.Split(' ');
        var printed = instances.Where(name => Directory.Exists($"{parts.Self.Paths.Logs}/{name}")).ToList();
        if (printed.Count > 0)
        {
            yield return $"0 the output of {string.Join(", ", printed)} on {parts.Self.Name}, where it names the user, until newer lines take its place";
        }

        if (Directory.Exists($"{parts.Self.Paths.Data}/collected"))
        {
            var endMs = parts.Session.Time.NowMs + (long)TimeSpan.FromHours(SettingRule.LogsMaxAgeHours.Read(parts.Session.Store.Read().State.Vars)).TotalMilliseconds;
            yield return string.Create(CultureInfo.InvariantCulture, $"{endMs} the output of instances that {parts.Self.Name} has collected, where it names the user");
        }
    }

    /// <summary>It may have what the instance has lost since, so only people delete it before its time.</summary>
    private string OfFormer(string folder) =>
        folder.Contains(AgentPaths.ArrivingMark, StringComparison.Ordinal) ? $"0 {folder} on {parts.Self.Name}, which a job deletes when it ends"
            : string.Create(CultureInfo.InvariantCulture, $"{HomeMarker.Read(folder)?.KeptUntil?.ToUnixTimeMilliseconds() ?? 0} the former data in {folder} on {parts.Self.Name}");

    /// <summary>Two rounds make both of its trees anew. What is kept from before an update stays for its time.</summary>
    private async Task<IReadOnlyList<string>> CleanStandbyAsync(ClusterState state, InstanceId instance, CancellationToken cancel)
    {
        var (folder, name) = (new StandbyFolder(parts.Self.Paths.Standby(instance)), $"the standby of {instance} on {parts.Self.Name}");
        if (state.Running.Assignments.Find(instance) is not { } held || held.Standby != parts.Self.Node)
        {
            return [string.Create(CultureInfo.InvariantCulture, $"{folder.KeptUntil?.ToUnixTimeMilliseconds() ?? 0} the former standby of {instance} in {folder.Path} on {parts.Self.Name}")];
        }

        parts.Standbys.Ask(instance, rounds: 2);
        for (var giveUp = Deadline.In(StandbyPatience); parts.Standbys.IsAsked(instance) && !giveUp.IsOver;)
        {
            await Task.Delay(Pause, cancel).ConfigureAwait(false);
        }

        return
        [
            parts.Standbys.IsAsked(instance) ? $"0 {name}, until it has been copied twice more, which has begun" : $"{Gone}the data in {name}",
            .. folder.Whole?.Kept is { } kept ? [string.Create(CultureInfo.InvariantCulture, $"{kept.MomentMs + (long)FormerHomes.KeptFor.TotalMilliseconds} what {name} has from before an update")] : Array.Empty<string>(),
        ];
    }
}
