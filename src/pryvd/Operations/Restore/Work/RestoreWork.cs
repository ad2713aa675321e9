using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>This node's part of a restore (S5): fetches the backup next to the home and swaps the two.</summary>
internal sealed class RestoreWork(AgentParts parts, BackupPrograms programs)
{
    private readonly FormerUsers _former = FormerUsers.Of(parts);

    public IEnumerable<WorkKind> Kinds => [programs.KindOf(JobWork.Fetch, FetchAsync), new(JobWork.Put, PutAsync)];

    private async Task<string> FetchAsync(WorkAsk ask, CancellationToken cancel)
    {
        var words = ask.Work.Command.Split(' ');
        var held = programs.Held(words[0]);
        if (MountedHome.Problem(parts.Self.Paths.Home(held.Instance)) is { } mounted)
        {
            throw new WorkException(mounted);
        }

        var folder = parts.Self.Paths.Arriving(held.Instance, ask.Job.Id);
        var order = new SaveOrder("/", new BackupOrder { Action = BackupOrder.Fetch, Copy = words[^1], Target = folder });
        var said = RestoreJob.SourceOf(ask.Job) switch
        {
            { } source => await new CopyFetch(parts).RunAsync(ask.Job, source, held.Instance, cancel),
            _ when words[^1] == RestoreJob.Kept => await new KeptFetch(parts).RunAsync(ask.Job, held, cancel),
            _ => await programs.RunAsync(ask, _ => Task.FromResult(order), cancel),
        };
        var problem = await CheckAsync(held, folder, cancel)
            ?? (ask.Job.Kind != RestoreJob.Verification.Name && _former.Check(held, HomeMarker.Read(folder)).Problem is { Length: > 0 } people ? $"{people}. Choose a newer backup, or get its files with --to FOLDER" : "");
        return problem.Length > 0 ? throw new WorkException($"{said}; {problem}") : said;
    }

    /// <summary>
    /// Checks that the backup belongs to this instance and that its component can use it. Returns an error or null.
    /// </summary>
    private async Task<string?> CheckAsync(Assignment held, string folder, CancellationToken cancel)
    {
        if (HomeMarker.Read(folder) is not { } marker || !InstanceId.TryParse(marker.Instance, out var owner) || owner.First != held.Instance.First)
        {
            return $"it is not the data of {held.Instance.First}";
        }

        // The backup may have been taken on another node, with other owner ids.
        await Task.Run(() => ArrivedOwners.Settle(folder, held), cancel);

        // A hook that runs in a container cannot see this folder.
        var checking = PartOrders.OfHook(held, HookNames.CheckRestore);
        if (!held.Spec.Hooks.ContainsKey(HookNames.CheckRestore) || checking.Spec.Image is not null)
        {
            return null;
        }

        UserAccount.Give(folder, held.Spec);
        var there = new Dictionary<string, string> { [InstanceVariables.Data] = folder + AgentPaths.PlaceOf(checking) };
        return (await parts.Hooks.RunAsync(held, HookNames.CheckRestore, there, readsOutput: false, cancel)).Problem;
    }

    private Task<string> PutAsync(WorkAsk ask, CancellationToken cancel) => Task.Run(() =>
    {
        var homes = new RestoredHomes(parts.Self.Paths, parts.Session.ClusterId);
        var words = ask.Work.Command.Split(' ');
        var held = (InstanceId.TryParse(words[^1], out var instance) ? parts.Session.Store.Read().State.Running.Assignments.Find(instance) : null) ?? throw new WorkException($"{words[^1]} is no longer on this node");
        switch (words[0])
        {
            case RestoreJob.Back:
                return homes.TakeBack(held, ask.Job.Id, parts.Session.Time.Now) is { } aside ? $"The data it had in the meantime is kept for a day in {Path.GetRelativePath(parts.Self.Paths.Data, aside)} on {parts.Self.Name}" : "";
            case RestoreJob.Empty:
                homes.Empty(held, ask.Job.Id, parts.Session.Time.Now);
                break;
            default:
                // Update the current home first, because a rollback may bring it back.
                _former.TrySettle(held.Instance);
                homes.Put(held, ask.Job.Id, parts.Session.Time.Now);
                return !held.Spec.Hooks.ContainsKey(HookNames.Delete) && _former.In(held.Instance) is { Count: > 0 } former ? FormerUsers.Undeleted(held, former)
                    : _former.Check(held, HomeMarker.Read(parts.Self.Paths.Home(held.Instance))).Notice;
        }

        return "";
    }, cancel);
}
