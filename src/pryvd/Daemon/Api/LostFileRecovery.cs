using System.IO.Pipelines;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Lists and brings back the files that stayed on the old node when an instance failed over to its standby.</summary>
internal sealed class LostFileRecovery(ClusterSession session, CancellationToken cancel)
{
    /// <summary>The time of a standby is cluster time, and the change time of a file comes from its machine's clock.</summary>
    private const long ClockMarginMs = 60_000;

    /// <summary>Keeps the reply below the limit of a message.</summary>
    private const int MaxListed = 5_000;

    private ClusterState State => session.Store.Read().State;

    /// <exception cref="RpcException">There is no such copy or file, or a node has failed.</exception>
    public async Task<LostFilesReply> RunAsync(LostFilesRequest request)
    {
        if (
            !InstanceId.TryParse(request.Instance, out var instance)
            || State.Running.Assignments.Find(instance) is not { } assignment
        )
        {
            throw Errors.NotFound($"There is no instance '{Clip.To(request.Instance, Names.MaxName)}'. 'pryvd ps' shows all.");
        }

        var (copy, snapshotMs) = await FindCopyAsync(instance, request.Copy);
        var opening = new StreamOpening
        {
            Replica = $"{instance}",
            Since = copy.Id,
            TimeMs = Math.Max(0, snapshotMs - ClockMarginMs),
        };
        var (old, live) = (Connect(copy.Node, opening), Connect(assignment.Node, opening));
        var written = await ExchangeAsync(old, LostFileStreams.List, []);
        var files = await ExchangeAsync(live, LostFileStreams.Compare, written);
        var skipped = 0;
        if (request.Recover.Count > 0)
        {
            skipped = request.Recover.SelectMany(path => AtOrBelow(files, path)).Distinct().Count(file => !file.IsMissing);
            files = [.. request.Recover.SelectMany(path => Choose(files, path)).Distinct()];
            await TransferAsync(old, live, files);
        }

        return new LostFilesReply
        {
            Copy = copy.Id,
            Node = old.Name,
            Count = files.Count,
            Skipped = skipped,
            Files =
            {
                files
                    .OrderByDescending(file => file.IsMissing)
                    .Take(MaxListed)
                    .Select(file => new LostFileInfo
                    {
                        Path = file.DisplayPath,
                        Bytes = file.Length,
                        WrittenMs = Snapshots.FileTime.ToDate(file.Written).ToUnixTimeMilliseconds(),
                        Missing = file.IsMissing,
                    }),
            },
        };
    }

    /// <summary>A dot stands for all files.</summary>
    private static List<LostFile> AtOrBelow(List<LostFile> files, string path)
    {
        var prefix = path.TrimEnd('/') is "." ? "" : $"{path.TrimEnd('/')}/";
        return files.FindAll(file => $"{file.DisplayPath}/".StartsWith(prefix, StringComparison.Ordinal));
    }

    /// <summary>Returns the missing files at or below a path.</summary>
    private static List<LostFile> Choose(List<LostFile> files, string path)
    {
        var named = AtOrBelow(files, path);
        if (named.FindAll(file => file.IsMissing) is { Count: > 0 } missing)
        {
            return missing;
        }

        var reason =
            named.Count > 0
                ? "The live data has another version of each file there, or of the database that the file belongs to"
                : "'pryvd data lost' lists the paths";
        throw Errors.NotFound($"Nothing was recovered, because no file is missing at '{Clip.To(path, 256)}'. {reason}.");
    }

    private static void Require(HomeSource node, SourceResult result)
    {
        if (result.Exit is not { ExitCode: 0 })
        {
            var reason = result.Failure is { } failure
                ? ConnectionFailure.Reason(failure)
                : result.Exit?.LastWords ?? "it was interrupted";
            throw Errors.Conflict($"The lost files could not be handled on node {node.Name}: {reason}");
        }
    }

    private static MemoryStream Serialize(List<LostFile> files)
    {
        var buffer = new MemoryStream();
        LostFile.WriteAll(buffer, files);
        return new MemoryStream(buffer.ToArray());
    }

    /// <returns>The copy, and the time of the standby that replaced it. The time is 0 if the cluster has forgotten the job.</returns>
    private async Task<(DataCopy Copy, long SnapshotMs)> FindCopyAsync(InstanceId instance, string id)
    {
        var list = await ClusterCopies.ListAsync(session, instance.Component, measure: false, cancel);
        var found = (
            from copy in list.Copies
            where copy.Instance == instance && copy.Role == CopyRole.Retired
            let job = State.Jobs.GetValueOrDefault(copy.Job)
            let snapshotMs = job is null ? 0 : FailoverJob.SnapshotTimeOf(job)
            where id.Length > 0 ? copy.Id == id : snapshotMs > 0 || (job is null && copy.Job > 0)
            orderby copy.Job descending
            select (copy, snapshotMs)
        ).ToList();
        if (found.Count > 0)
        {
            return found[0];
        }

        var silent = list.Unlisted.Where(node => node.Reason == UnlistedReason.NoAnswer).Select(node => node.Name).ToList();
        var remedy =
            silent.Count > 0
                ? $"Try again when {string.Join(", ", silent)} is back"
                : $"'{Suggestion.DataList.For(State, instance)}' shows all copies";
        var what =
            id.Length > 0
                ? $"a retired copy '{Clip.To(id, Names.MaxName)}' of {State.NameOf(instance)}"
                : $"data that {State.NameOf(instance)} left behind at a failover";
        throw Errors.NotFound($"No reachable node has {what}. {remedy}.");
    }

    private HomeSource Connect(NodeId node, StreamOpening opening) =>
        new(session, State.Nodes.Find(node)!, what => new StreamOpening(opening) { What = what });

    private async Task<List<LostFile>> ExchangeAsync(HomeSource node, string step, List<LostFile> files)
    {
        var output = new MemoryStream();
        Require(
            node,
            await node.ConnectAsync(step, step == LostFileStreams.List ? Stream.Null : Serialize(files), output, cancel)
        );
        return LostFile.ReadAll(new MemoryStream(output.ToArray()));
    }

    private async Task TransferAsync(HomeSource from, HomeSource to, List<LostFile> files)
    {
        var pipe = new Pipe();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var sending = from.ConnectAsync(LostFileStreams.Send, Serialize(files), pipe.Writer.AsStream(), stop.Token);
        var received = await to.ConnectAsync(LostFileStreams.Receive, pipe.Reader.AsStream(), Stream.Null, cancel);
        await stop.CancelAsync();
        if (await sending is { Exit.ExitCode: not 0 } failed)
        {
            Require(from, failed);
        }

        Require(to, received);
    }
}
