using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>Carries out a <see cref="DataOrder"/> on the node that has the project's data.</summary>
internal sealed class DataSession(
    AgentContext context,
    Assignment assignment,
    DataOrder order,
    IAsyncStreamReader<ProgramInput> from,
    IServerStreamWriter<ProgramOutput> to
)
{
    /// <summary>The hidden subcommand that reads or replaces whole folders.</summary>
    public const string Verb = "data-work";

    /// <summary>The argument of that subcommand that stands for <see cref="DataOrder.OnlyChanges"/>.</summary>
    public const string OnlyChanges = "changes";

    private const int ConflictExitCode = 5;
    private const int MaxFolders = 256;
    private const int MaxNamedPaths = 10;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Less than the time after which a snapshot counts as abandoned.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromHours(20);

    private AgentPaths Paths => context.Self.Paths;

    private string Home => Paths.RootOf(assignment);

    private string HomePathOfFolder => $"/{order.Folders[0]}";

    /// <summary>The names that begin with a dot are pryvd's own.</summary>
    public static bool IsFolderName(string name) =>
        HomePath.IsValid(name) && name is [not '.', ..] && name == string.Join('/', HomePath.Split(name));

    /// <exception cref="RpcException">The order is invalid, or the data is not available for it.</exception>
    public async Task RunAsync(ExecSession session, CancellationToken cancel)
    {
        if (
            order.Folders.Count is 0 or > MaxFolders
            || !order.Folders.All(IsFolderName)
            || (order.Action != "pull" && order.Folders.Count > 1)
        )
        {
            throw Errors.Invalid(
                $"A pull needs 1 to {MaxFolders} folders of the project's data, and any other action exactly one."
            );
        }

        if (assignment.Spec.KeepsData && HomeFolders.FindDataError(assignment, Home) is { } lost)
        {
            throw Errors.Conflict(lost);
        }

        switch (order.Action)
        {
            case "send":
                await SendAsync(cancel);
                break;
            case "pull" or "push" when assignment.Spec.KeepsData && Directory.Exists(Home):
                var snapshot = Paths.Staging(assignment.Instance, context.Session.Time.NowMs);
                try
                {
                    await (order.Action == "pull" ? PullAsync(session, snapshot, cancel) : PushAsync(session, snapshot, cancel));
                }
                finally
                {
                    await Task.Run(() => CopyStore.Delete(snapshot), CancellationToken.None);
                }

                break;
            case "list" when Directory.Exists(Home):
                await session.RunAsync(CommandOf("list", ""), size: null, from, cancel);
                break;
            case "pull" or "push" or "list":
                throw Errors.Conflict($"{assignment.Instance} has no data folder yet; 'pryvd compose up -d' creates it.");
            default:
                throw Errors.Invalid("The action must be send, pull, push or list.");
        }
    }

    private async Task SendAsync(CancellationToken cancel)
    {
        var folder = Directory.CreateDirectory($"{Home}/{HomeState.Folder}").FullName;
        using var freeSpace = new FreeSpaceGuard(folder, cancel);
        var path = $"{folder}/.{Path.GetRandomFileName()}";
        await using var archive = new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite);
        File.Delete(path);
        try
        {
            while (await from.MoveNext(freeSpace.Token) && from.Current.WhatCase == ProgramInput.WhatOneofCase.Data)
            {
                await archive.WriteAsync(from.Current.Data.Memory, freeSpace.Token);
            }

            archive.Position = 0;
            var unexpected = await Task.Run(() => Apply(archive), cancel);
            var names = string.Join(", ", unexpected.Take(MaxNamedPaths).Select(item => order.Folders[0] + item));
            var end =
                unexpected.Count == 0
                    ? new ProgramEnd()
                    : new ProgramEnd
                    {
                        ExitCode = ConflictExitCode,
                        Reason = $"these files are not as expected in the cluster: {names}",
                    };
            await to.WriteAsync(new ProgramOutput { End = end }, cancel);
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is { } full)
        {
            throw Errors.Conflict(full);
        }
        catch (Exception failure)
            when (failure is InvalidDataException or JsonException or FormatException or UnauthorizedAccessException)
        {
            throw Errors.Conflict($"The files were not sent: {Model.Sentence.WithPeriod(failure.Message)}");
        }
    }

    private List<string> Apply(Stream archive)
    {
        lock (FolderRecord.LockOf(Home))
        {
            using var pinned = PinnedPath.Open(Home, HomePathOfFolder);
            if (pinned is null || FileStat.FromPath(pinned.Path) is not (({ IsFolder: true } or { IsFile: true }) and var stat))
            {
                return [""];
            }

            var record = new FolderRecord(Home, HomePathOfFolder, stat.IsFile);
            record.BelongTo(assignment.Instance.Component, order.Version);

            // What a one-off container has sent belongs to the next version only if that deploys the same files.
            var lastVersion = stat.IsFile || record.Content == order.Content ? order.Version + 1 : order.Version;
            record.State = record.State with
            {
                JournalFrom = Math.Min(record.State.JournalFrom, order.Version),
                Journal =
                [
                    .. record.State.Journal.Select(entry => entry with { Version = Math.Min(entry.Version, lastVersion) }),
                ],
            };
            var unexpected = new FolderEditor(Home, HomePathOfFolder, record).Apply(archive, order.Version + 1);
            if (unexpected.Count == 0)
            {
                record.State = record.State with { Version = order.Version, CoversNext = stat.IsFile };
                record.Content = order.Content;
                record.Save();
            }

            return unexpected;
        }
    }

    private async Task PullAsync(ExecSession session, string snapshot, CancellationToken cancel)
    {
        // Data that nothing writes to needs no snapshot, and so no space.
        var isIdle = await FindWriterAsync(cancel) is null;
        var command = CommandOf("pull", isIdle ? "" : snapshot);
        await (isIdle ? RunAloneAsync(session, command, cancel) : session.RunAsync(command, size: null, from, cancel));
    }

    private async Task PushAsync(ExecSession session, string snapshot, CancellationToken cancel)
    {
        if (await FindWriterAsync(cancel) is { } writer)
        {
            throw Errors.Conflict($"{writer} is still using {order.Folders[0]}, so nothing was changed.");
        }

        if (!order.SkipsRestorePoint)
        {
            var id = await KeepRestorePointAsync(snapshot, cancel);
            await to.WriteAsync(new ProgramOutput { Data = ByteString.CopyFromUtf8(id) }, cancel);
        }

        var version = context.Session.Store.Read().State.Running.Components[assignment.Instance.Component].Version;
        await RunAloneAsync(session, CommandOf("push", $"{version}"), cancel);
    }

    private async Task<string> KeepRestorePointAsync(string snapshot, CancellationToken cancel)
    {
        var command = CommandOf("snapshot", snapshot);
        var outcome = await new BoundedCommand(command.Command, command.Environment.ToDictionary(), "/")
        {
            Driver = context.Driver,
            Timeout = MaxDuration,
            IncludesStderr = true,
        }.RunAsync(cancel);
        if (outcome.ExitCode != 0)
        {
            throw Errors.Conflict(
                $"Nothing was changed, because no restore point could be kept: {Model.Sentence.WithPeriod(outcome.LastLine)} "
                    + "--no-restore-point continues without one."
            );
        }

        var (kept, nowMs) = (CopyStore.RenameToFree(snapshot, Home + AgentPaths.RetiredSuffix), context.Session.Time.NowMs);
        CopyStore.SetTerms(kept, new RetentionTerms(CopyReason.Replaced, nowMs + CopyPolicy.DefaultRetentionMs, nowMs));
        return CopyCatalog.Create(context.Session).Scan().First(copy => $"{Paths.Homes}/{copy.Folder}" == kept).Id;
    }

    /// <summary>Ends the command if a container starts to use the folders.</summary>
    private async Task RunAloneAsync(ExecSession session, CommandRequest command, CancellationToken cancel)
    {
        var running = session.RunAsync(command, size: null, from, cancel);
        while (await Task.WhenAny(running, Task.Delay(PollInterval, context.Session.Clock, CancellationToken.None)) != running)
        {
            if (await FindWriterAsync(CancellationToken.None) is { } writer)
            {
                session.HangUp($"{writer} has started meanwhile");
                break;
            }
        }

        await running;
    }

    /// <summary>Returns a running container that may have one of the folders. The folders of a one-off are not known.</summary>
    private async Task<InstanceId?> FindWriterAsync(CancellationToken cancel)
    {
        var spec = context.Session.Store.Read().State.Running.Assignments.Find(assignment.Instance)?.Spec ?? assignment.Spec;
        var unrelated = spec
            .PartProcesses.Where(process => !order.Folders.Any(folder => HomePath.IsUsedBy(process.Part, folder)))
            .Select(process => process.Name)
            .ToList();
        return (await context.Driver.ListAsync(cancel))
            .FirstOrDefault(run =>
                run.Instance.Parent == assignment.Instance && run.End is null && !unrelated.Contains(run.Instance.Part)
            )
            ?.Instance;
    }

    private CommandRequest CommandOf(string action, string argument)
    {
        var pauseMs = (long)StandbySchedule.MaxHold(context.Session.Store.Read().State, isRunning: true).TotalMilliseconds;
        return new CommandRequest(
            [
                .. OwnProgram.Command,
                Verb,
                action,
                order.OnlyChanges ? OnlyChanges : "all",
                Paths.Data,
                $"{assignment.Instance}",
                $"{pauseMs}",
                argument,
                .. order.Folders,
            ],
            new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
            {
                ["PATH"] = HostCommand.SearchPath,
                ["DOTNET_EnableDiagnostics"] = "0",
            },
            "/",
            null,
            (int)MaxDuration.TotalMilliseconds,
            NullDevice.Path,
            NullDevice.Path
        );
    }
}
