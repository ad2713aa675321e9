using System.IO.Pipelines;
using System.Security.Cryptography;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Sends a file or a folder of a service from one of its older copies or backups.</summary>
internal sealed class FileDownload(
    ClusterSession session,
    ClusterBackups backups,
    IServerStreamWriter<FilesChunk> client,
    ServerCallContext context
)
{
    private const int MaxPathLength = 4_096;

    /// <summary>A copy on a node that is this close to the requested time is used without asking the repository for a newer backup.</summary>
    private const long MaxGapMs = 120_000;

    private RestoreCandidate? _chosen;

    private ClusterState State => session.Store.Read().State;

    /// <exception cref="RpcException">There is no such service, copy or path, or the transfer has failed.</exception>
    public async Task RunAsync(TakeFilesRequest request)
    {
        InstanceNode.RequireOperator(session);
        var selection = ProcessSelection.Resolve(State.Running, request.Instance);
        var id = selection.Found
            ?? throw (selection.IsUnknown ? Errors.NotFound(selection.Error) : Errors.Invalid(selection.Error));
        var program = PartAssignments.For(State.Running.Assignments.Find(id.Parent)!).First(item => item.Instance == id);
        var (path, owner, copyId) = (PathOf(program, request.Path), id.Parent.First, Clip.To(request.Copy, Names.MaxName));
        var source = request.HasAtMs ? ClusterTimeText.Format(Math.Clamp(request.AtMs, 0, session.Time.MaxNowMs)) : copyId;
        AuditLog.SetSubject(context, $"instance/{id}: {request.Path} from {source}");

        var onNodes = await ClusterCopies.ListAsync(session, owner.Component, measure: false, context.CancellationToken);
        if (request.HasAtMs)
        {
            _chosen = await ChooseAsync(onNodes.Copies, owner, request.AtMs)
                ?? throw Errors.NotFound(
                    $"{State.NameOf(owner)} has no copy from {source} or before; '{Suggestion.DataList.For(State, owner)}' shows its copies and backups."
                );
            copyId = _chosen.Id;
        }

        if (onNodes.Copies.FirstOrDefault(item => item.Id == copyId && item.Instance?.First == owner) is { } copy)
        {
            await SendCopyAsync(copy, path);
            return;
        }

        var stored = BackupSettings.From(State.Vars).To.Length > 0 ? await backups.ListAsync(context) : [];
        var cluster = BackupLocations.NameOf(State.Cluster!);
        var backup = stored.FirstOrDefault(item =>
            (item.ShortId == copyId || item.Id == copyId) && item.Subject == $"{owner}" && item.Cluster == cluster
        )
            ?? throw Errors.NotFound(
                $"{State.NameOf(owner)} has no copy '{copyId}'; '{Suggestion.DataList.For(State, owner)}' shows its copies and backups."
            );
        try
        {
            await SendBackupAsync(backup, owner, path);
        }
        catch (ResticException failure)
        {
            throw RepositoryError.From(failure);
        }
    }

    private static string PathOf(Assignment program, string path)
    {
        var isContainer = program.Spec.Image is not null;
        if (path.Length > MaxPathLength || !HomePath.IsValid(path) || path.StartsWith('/') != isContainer)
        {
            var form = isContainer ? "absolute" : "relative to the data folder";
            throw Errors.Invalid($"A path in a copy of {program.DisplayName} must be {form}, and must not contain '..'.");
        }

        return isContainer
            ? HomePath.ForContainer(program, path)
            : string.Join('/', HomePath.Split($"{AgentPaths.SubfolderOf(program)}/{path}"));
    }

    private async Task<RestoreCandidate?> ChooseAsync(IEnumerable<DataCopy> copies, InstanceId owner, long atMs)
    {
        var own = copies.Where(copy => copy.Instance?.First == owner && CopyFilesStream.CanRead(copy) && CopyPolicy.IsGood(copy));
        var candidates = own.Where(copy => copy is { IsDamaged: false, TimeMs: > 0 })
            .Select(copy => new RestoreCandidate(copy.Id, copy.TimeMs)
            {
                LatestTimeMs = Math.Max(copy.TimeMs, copy.LatestTimeMs),
            })
            .ToList();
        var query = new RestoreQuery(session.Time.NowMs, atMs);
        var onNode = CopyPolicy.ChooseForRestore(candidates, query).Copy;
        if (atMs - onNode?.TimeMs <= MaxGapMs || BackupSettings.From(State.Vars).To.Length == 0)
        {
            return onNode;
        }

        var cluster = BackupLocations.NameOf(State.Cluster!);
        var stored = (await backups.ListAsync(context)).Where(backup =>
            backup.Subject == $"{owner}" && backup.Cluster == cluster
        );
        return CopyPolicy
            .ChooseForRestore([.. candidates, .. stored.Select(backup => RestoreCandidate.From(backup, cluster))], query)
            .Copy;
    }

    private async Task SendCopyAsync(DataCopy copy, string path)
    {
        if (!CopyFilesStream.CanRead(copy))
        {
            throw Errors.Conflict(
                $"Copy {copy.Id} is in use and may change. Choose a retired, history or pre-update copy, or omit --from for the current data."
            );
        }

        // The number only tells concurrent downloads apart.
        var opening = new StreamOpening
        {
            Since = copy.Id,
            Path = path,
            Job = RandomNumberGenerator.GetInt32(int.MaxValue),
        };
        var node = new HomeSource(session, State.Nodes.Find(copy.Node)!, what => new StreamOpening(opening) { What = what });
        await SendAsync(new FilesHeader { Root = path }, async (output, cancel) =>
        {
            var result = await node.ConnectAsync(CopyFilesStream.Kind.Name, Stream.Null, output, cancel);
            if (result is { IsRefused: true, Failure: { } refusal })
            {
                throw new RpcException(refusal.Status);
            }

            if (result.Exit is not { ExitCode: 0 })
            {
                var reason = result.Failure is { } failure ? ConnectionFailure.Reason(failure) : result.Exit?.LastWords;
                throw Errors.Conflict($"Copy {copy.Id} could not be read on node {node.Name}: {reason ?? "it was interrupted"}");
            }
        });
    }

    private async Task SendBackupAsync(StoredBackup backup, InstanceId owner, string path)
    {
        var catalog = await backups.OpenAsync(context);
        if (DataAnonymizer.IsExpected(State, owner))
        {
            using var marker = new MemoryStream();
            await catalog.DumpAsync(backup.Id, $"/{HomeMarker.FileName}", marker, context.CancellationToken);
            if (HomeMarker.Parse(marker.ToArray()) is { AwaitsAnonymizing: true })
            {
                throw DataAnonymizer.NotDone(State, owner);
            }
        }

        var entry =
            path.Length == 0
                ? new BackupEntry("dir", 0, backup.Time)
                : await catalog.FindEntryAsync(backup.Id, $"/{path}", context.CancellationToken);
        if (entry is not ({ IsFile: true } or { IsFolder: true }))
        {
            throw Errors.NotFound($"Backup {backup.ShortId} has no file or folder at that path. It has only the volumes.");
        }

        var header = new FilesHeader
        {
            Root = path,
            PlainFile = entry.IsFile,
            Mode = entry.Mode,
            Bytes = entry.Bytes,
            User = entry.Owner.User,
            Group = entry.Owner.Group,
            WrittenMs = entry.Written.ToUnixTimeMilliseconds(),
        };
        await SendAsync(header, (output, cancel) => catalog.DumpAsync(backup.Id, $"/{path}", output, cancel));
    }

    private async Task SendAsync(FilesHeader header, Func<Stream, CancellationToken, Task> produce)
    {
        (header.Copy, header.CopyMs) = (_chosen?.Id ?? "", _chosen?.TimeMs ?? 0);
        await client.WriteAsync(new FilesChunk { Header = header }, context.CancellationToken);
        var pipe = new Pipe();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var producing = ProduceAsync();
        try
        {
            await StreamCopy.SendAsync(
                pipe.Reader.AsStream(),
                piece => client.WriteAsync(new FilesChunk { Data = piece.Data }, stop.Token),
                stop.Token
            );
            await producing;
        }
        finally
        {
            await stop.CancelAsync();
            await producing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ProduceAsync()
        {
            await using var output = pipe.Writer.AsStream();
            await produce(output, stop.Token);
        }
    }
}
