using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Agent.Replicas;

/// <summary>Prepares the data folder of a replica before it starts. Each step can be repeated after a crash.</summary>
internal sealed class ReplicaHomes(AgentContext context)
{
    private const int MaxReportBytes = 1_024;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMinutes(1);
    private static readonly Lock ResetLock = new();

    private AgentPaths Paths => context.Self.Paths;

    private ClusterState State => context.Session.Store.Read().State;

    private RetentionTerms ReplacedTerms => new(CopyReason.Replaced, context.Session.Time.NowMs + CopyPolicy.DefaultRetentionMs);

    /// <summary>Empties a follower that a cancelled restore has left with newer data than its primary.</summary>
    /// <exception cref="IOException">The follower must not start.</exception>
    public async Task FinishResetAsync(Assignment replica, CancellationToken cancel)
    {
        if (
            replica.Role != InstanceRole.Follower
            || RestoreJob.FindUnfinishedReset(State, replica.Instance) is not { } job
            || (await context.Driver.ListAsync(cancel)).Any(run => run.Instance.Parent == replica.Instance && run.End is null)
        )
        {
            return;
        }

        // The parts of an instance are prepared at the same time.
        lock (ResetLock)
        {
            var home = Paths.Home(replica.Instance);
            if (HomeMarker.Read(home)?.Lineage.ToUnixTimeMilliseconds() < job.StartedMs)
            {
                SetAside(replica, ReplacedTerms);
                UserAccount.ChownToComponentUser(home, replica.Spec);
            }
        }
    }

    /// <exception cref="IOException">The replica must not start yet.</exception>
    public async Task PrepareAsync(Assignment replica, CancellationToken cancel)
    {
        if (replica.Role == InstanceRole.Follower)
        {
            ReplaceIfRequested(replica);
        }
        else if (!replica.HomeMade && !Directory.Exists($"{Paths.Home(replica.Instance)}/{ReplicaFolders.State}"))
        {
            await TakeFromOwnerAsync(replica, cancel);
        }
    }

    /// <summary>Whether a follower whose data folder is gone, as on a reinstalled machine, may copy the database again.</summary>
    public bool MayStartEmpty(Assignment program) =>
        program.Parent is { Spec.Kind: MemberKind.Database, Role: InstanceRole.Follower } follower
        && !Path.Exists(Paths.Home(follower.Instance))
        && CopyPolicy.MayReplaceFollower(State, follower);

    /// <summary>Returns the line that a database has left in a file of <see cref="ReplicaFolders"/>, or null.</summary>
    public static string? ReadReport(Assignment database, string home, string file)
    {
        if (
            database.Spec.Kind != MemberKind.Database
            || !File.Exists($"{home}/{file}")
            || RegularFile.Read($"{home}/{file}", MaxReportBytes) is not { } text
        )
        {
            return null;
        }

        return database.Spec.StaysIn.Length > 0
            ? $"details that 'stays_in' keeps on the node, in {file} of the data folder"
            : string.Concat(Encoding.UTF8.GetString(text).Where(item => !char.IsControl(item))).TrimEnd('.', ' ');
    }

    /// <summary>Tells the database in a fetched copy that it does not continue the history of the running one.</summary>
    public static void MarkRestored(string copy)
    {
        if (FileStat.FromPath($"{copy}/{ReplicaFolders.State}") is { IsFolder: true })
        {
            File.Delete($"{copy}/{ReplicaFolders.State}/started");
            File.Delete($"{copy}/{ReplicaFolders.ReplaceRequest}");
            File.Delete($"{copy}/{ReplicaFolders.UniqueCommits}");
            File.Delete($"{copy}/{ReplicaFolders.Failure}");
            if (LogArchive.ReadReplayTime(copy) is { } until && HomeMarker.Read(copy) is { } marker)
            {
                (marker with { ReplayedUntil = until }).Write(copy);
            }
        }
    }

    /// <summary>
    /// Removes the daemon's metadata, and links and devices next to the volumes, from a backup that a container wrote.
    /// </summary>
    public static void RemoveUntrusted(string backup)
    {
        foreach (var entry in Directory.GetFileSystemEntries(backup))
        {
            if (FileStat.FromPath(entry) is { IsFolder: false, IsFile: false })
            {
                File.Delete(entry);
            }
        }

        DirectoryTree.Delete($"{backup}/{HomeState.Folder}");
    }

    /// <summary>Gives pryvd's own folders in the fetched copy of a database the names under which a clone mounts them.</summary>
    public static void RenameForClone(string copy, PartSpec database)
    {
        foreach (var folder in ReplicaFolders.All)
        {
            var name = database.Folders[ReplicaFolders.MountOf(folder)];
            if (name != folder && Path.Exists($"{copy}/{folder}"))
            {
                CopyStore.Delete($"{copy}/{name}");
                CopyStore.Rename($"{copy}/{folder}", $"{copy}/{name}");
            }
        }
    }

    /// <summary>Moves the folders of a separate part into the data folder of a clone, which runs all parts together.</summary>
    public static async Task MergeAsync(string copy, string home)
    {
        HomeMarker.CopyUserPositions(copy, home);
        foreach (
            var name in Directory
                .GetFileSystemEntries(copy)
                .Select(Path.GetFileName)
                .Where(name => name is not (['.', ..] or SpecRules.PrivateFolders))
        )
        {
            CopyStore.Delete($"{home}/{name}");
            await MoveAsync($"{copy}/{name}", $"{home}/{name}");
        }
    }

    private void ReplaceIfRequested(Assignment follower)
    {
        var home = Paths.Home(follower.Instance);
        var isUseless = HasOtherMajor(follower, home) && CopyPolicy.MayReplaceFollower(State, follower);
        if (!isUseless && FileStat.FromPath($"{home}/{ReplicaFolders.ReplaceRequest}") is null)
        {
            return;
        }

        if (!CopyPolicy.MayReplaceFollower(State, follower))
        {
            throw new IOException("the data must be copied again, which waits until the primary is healthy without this replica");
        }

        // The retention policy gives data that was left behind its expiry.
        var terms = FileStat.FromPath($"{home}/{ReplicaFolders.UniqueCommits}") is null
            ? ReplacedTerms
            : new RetentionTerms(CopyReason.LeftBehind, ExpiresMs: null);
        SetAside(follower, terms);
    }

    /// <summary>Whether the follower's data has another major version than both its image and its running primary.</summary>
    private bool HasOtherMajor(Assignment follower, string home)
    {
        var (running, file) = (State.Running, $"{home}/{ReplicaFolders.Version}");
        return File.Exists(file)
            && int.TryParse(RegularFile.Read(file, MaxReportBytes).AsSpan(), out var major)
            && major != PostgresImage.MajorOf(follower.Spec.Parts[0])
            && running.Assignments.PrimaryOf(follower.Instance) is { } primary
            && running.IsHealthyAndCurrent(primary)
            && !MajorVersions.Differ(primary.Spec, follower.Spec);
    }

    /// <summary>The exchange leaves a valid data folder in place at every moment.</summary>
    private void SetAside(Assignment follower, RetentionTerms terms)
    {
        var home = Paths.Home(follower.Instance);
        var retired = Enumerable
            .Range(1, int.MaxValue)
            .Select(number => $"{home}{AgentPaths.RetiredSuffix}{number}")
            .First(path => !Path.Exists(path));
        MountTable.RequireNoMount(home);
        Subvolumes.CreateFolder(retired);
        HomeMarker.Write(retired, context.Session.ClusterId, follower, context.Session.Time.Now);
        CopyStore.Exchange(home, retired);
        CopyStore.SetTerms(retired, terms);
    }

    /// <summary>Moves the part's folders out of the data folder of the instance that ran the part until now.</summary>
    private async Task TakeFromOwnerAsync(Assignment replica, CancellationToken cancel)
    {
        var (owner, part) = (new InstanceId(replica.Spec.ProjectName, 0), replica.Spec.Parts[0]);
        var deadline = Deadline.In(StopTimeout);
        while (
            (await context.Driver.ListAsync(cancel)).Any(run =>
                run.Instance == owner with { Part = part.Name } && run.End is null
            )
        )
        {
            if (deadline.IsExpired)
            {
                throw new IOException($"{owner}/{part.Name} still uses the data");
            }

            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }

        if (!HasData(owner))
        {
            return;
        }

        HomeMarker.CopyUserPositions(Paths.Home(owner), Paths.Home(replica.Instance));
        foreach (var folder in part.Folders.Values.Select(name => name.Split('/')[0]).Distinct())
        {
            var (from, to) = ($"{Paths.Home(owner)}/{folder}", $"{Paths.Home(replica.Instance)}/{folder}");
            if (Path.Exists(from) && !Path.Exists(to))
            {
                await MoveAsync(from, to);
            }
        }
    }

    private bool HasData(InstanceId owner)
    {
        var (state, home) = (State, Paths.Home(owner));
        PurgedHome.Clear(context, owner);
        var exists = HomeMarker.Read(home) is { FilledBy: null } marker && marker.ClusterId == context.Session.ClusterId;
        var error = state.Running.Assignments.Find(owner) switch
        {
            { HomeMade: true } moved when moved.Node != context.Self.Node =>
                $"{owner} has moved. Bring it back with '{Suggestion.Move.For(state, owner)} --to {context.Self.Name}'.",
            { HomeMade: true } assignment => HomeFolders.FindDataError(assignment, home),
            null when !exists && state.Running.OrphanedHomes.ContainsKey(owner) => $"{home} is missing.",
            _ => null,
        };
        return error is null ? exists : throw new IOException($"The database cannot be taken out of {owner}: {error}");
    }

    private static async Task MoveAsync(string from, string to)
    {
        MountTable.RequireNoMount(from);
        if (Libc.Rename(Libc.CurrentFolder, from, Libc.CurrentFolder, to, 0) == 0)
        {
            DurableFile.Flush(Path.GetDirectoryName(to)!);
            DurableFile.Flush(Path.GetDirectoryName(from)!);
            return;
        }

        // Btrfs renames nothing between subvolumes, but copies without reading the data.
        var partial = $"{to}.partial";
        CopyStore.Delete(partial);
        var copy = await new ChildProcess("cp", "-aT", "--reflink=auto", from, partial).RunAsync(CancellationToken.None);
        if (copy.ExitCode != 0)
        {
            throw new IOException($"{from} could not be copied: {copy.Errors.Split('\n')[0]}");
        }

        DurableFile.FlushAll(Path.GetDirectoryName(to)!);
        CopyStore.Rename(partial, to);
        CopyStore.Delete(from);
    }
}
