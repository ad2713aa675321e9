using System.Text;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Logs;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs one pass that copies a user's data from another instance to this node. The remote 'export' hook is piped into the local
/// 'import' hook.
/// </summary>
/// <param name="createOpening">Creates the request that starts a given hook on the source node.</param>
internal sealed class UserImport(AgentContext context, UserHooks hooks, UserMove move, Func<string, StreamOpening> createOpening)
{
    private const int MaxCursorLength = UserMove.MaxCursorLength;
    private const int BufferBytes = 64 << 10;

    /// <returns>The position up to which the user's data has been imported, as reported by the 'import' hook.</returns>
    /// <exception cref="WorkException">A hook failed.</exception>
    /// <exception cref="RpcException">The other node rejected the request or does not answer.</exception>
    public Task<string> RunAsync(CancellationToken cancel) =>
        ImportAsync((input, stop) => ReadAsync(HookNames.Export, input, stop), cancel);

    /// <summary>
    /// Runs a pass into a replica. The export is received in full before the import starts, so that a source that fails in the
    /// meantime does not damage what may be the last copy.
    /// </summary>
    /// <inheritdoc cref="RunAsync"/>
    public async Task<string> UpdateReplicaAsync(User user, UserReplica replica, CancellationToken cancel)
    {
        var (origin, startMs) = (UserReplicaOrigin.From(State, user, replica), context.Session.Time.NowMs);
        await using var export = CreateUnlinkedFile();
        await ReadAsync(HookNames.Export, export, cancel);
        export.Position = 0;
        if (!origin.IsContinuedBy(State, user, replica))
        {
            throw new WorkException($"{move.From} or {move.To} changed during the export");
        }

        var isSamePart = move.Part == replica.Part;
        if (move.Cursor.Length == 0 || !isSamePart)
        {
            context.UserReplicas.Remove(replica);
        }

        var cursor = await ImportAsync((input, stop) => CopyAsync(export, input, stop), cancel);
        if (isSamePart)
        {
            context.UserReplicas.Record(replica, origin.Target, startMs);
        }

        return cursor;
    }

    /// <summary>The file has no name, so a crash leaves no personal data behind.</summary>
    private FileStream CreateUnlinkedFile()
    {
        var path = $"{context.Self.Paths.Data}/user-export-{Guid.NewGuid():N}";
        var file = new FileStream(
            path,
            new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.ReadWrite,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            }
        );
        File.Delete(path);
        return file;
    }

    /// <summary>A read error must kill the hook, whereas a write error only means that the hook has exited.</summary>
    private static async Task CopyAsync(FileStream export, Stream input, CancellationToken cancel)
    {
        var buffer = new byte[BufferBytes];
        while (export.Position < export.Length)
        {
            int read;
            try
            {
                read = await export.ReadAsync(buffer, cancel);
            }
            catch (IOException failure)
            {
                throw new WorkException($"the received export cannot be read: {failure.Message}");
            }

            await input.WriteAsync(buffer.AsMemory(0, read), cancel);
        }
    }

    private async Task<string> ImportAsync(Func<Stream, CancellationToken, Task> feed, CancellationToken cancel)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var command = await hooks.PrepareAsync(move, move.To, HookNames.Import, lifetime.Token);
        Exception? exportError = null;
        var stdout = new MemoryStream();
        try
        {
            var end = await new PipedProcess(command, context.Driver).RunAsync(
                FeedAsync,
                (output, stop) => CaptureAsync(output, stdout, stop),
                lifetime.Token
            );
            if (exportError is null && end.ExitCode != 0)
            {
                throw new WorkException($"the 'import' hook exited with code {end.ExitCode}: {end.StderrTail}");
            }
        }
        catch (OperationCanceledException) when (exportError is not null)
        {
            // Ignore this exception, because the error of the failed export is thrown below.
        }

        return exportError is null ? ParseCursor(stdout) : throw exportError;

        // If the export fails, kill the 'import' hook before closing its input. Otherwise the hook would treat the partial data
        // as complete.
        async Task FeedAsync(Stream input, CancellationToken stop)
        {
            try
            {
                await feed(input, stop);
            }
            catch (Exception failure) when (failure is RpcException or WorkException)
            {
                exportError = failure;
                await lifetime.CancelAsync();
            }
        }
    }

    /// <summary>
    /// If the component has a 'verify' hook, checks that the hook's output is the same in the source and target instances.
    /// </summary>
    /// <exception cref="WorkException">The outputs differ.</exception>
    public async Task CompareAsync(CancellationToken cancel)
    {
        if (State.Running.Assignments.ServingOf(move.To)?.Spec.Hooks.ContainsKey(HookNames.Verify) != true)
        {
            return;
        }

        using var remoteOutput = new MemoryStream();
        var reading = ReadAsync(HookNames.Verify, remoteOutput, cancel);
        var local = (await hooks.RunLockedAsync(move, move.To, HookNames.Verify, cancel)).Trim();
        await reading;
        if (TextOf(remoteOutput) is var remote && remote != local)
        {
            var difference =
                $"the 'verify' hook printed '{Clip.To(remote, MaxCursorLength)}' in {move.From} and "
                + $"'{Clip.To(local, MaxCursorLength)}' in {move.To}";
            var withheld = State.Running.Assignments.ServingOf(move.To) is { } target
                ? WithheldOutput.For(State, target, context.Self.Paths)
                : null;
            throw new WorkException($"the data differs: {withheld?.Store(difference) ?? difference}");
        }
    }

    private ClusterState State => context.Session.Store.Read().State;

    private async Task ReadAsync(string hook, Stream into, CancellationToken cancel)
    {
        var source =
            State.Running.Assignments.ServingOf(move.From) is { } assignment && State.Nodes.Find(assignment.Node) is { } found
                ? found
                : throw new WorkException($"{move.From} is no longer on any node");
        using var call = context.Session.Channels.Streams(source.Id.Value, source.Address).Join(cancellationToken: cancel);
        await call.RequestStream.WriteAsync(new StreamPiece { Opening = createOpening(hook) }, cancel);
        await call.RequestStream.CompleteAsync();
        var end = await StreamCopy.ReceiveAsync(call.ResponseStream, into, cancel)
            ?? throw new RpcException(new Status(StatusCode.Unavailable, $"the stream from {source.Name} was cut off"));
        if (end.ExitCode != 0)
        {
            throw new WorkException($"the '{hook}' hook of {move.From} exited with code {end.ExitCode}: {end.LastWords}");
        }
    }

    private static async Task CaptureAsync(Stream output, MemoryStream into, CancellationToken cancel)
    {
        var buffer = new byte[4_096];
        for (int read; (read = await output.ReadAsync(buffer, cancel)) > 0; )
        {
            into.Write(buffer, 0, (int)Math.Min(read, (MaxCursorLength * 4) + 1 - into.Length));
        }
    }

    private static string ParseCursor(MemoryStream stdout) =>
        TextOf(stdout) is var cursor && UserMove.IsValidCursor(cursor)
            ? cursor
            : throw new WorkException(
                $"the 'import' hook printed an invalid cursor; expected one line of at most {MaxCursorLength} "
                    + "characters, which is passed to the next export as PRYVD_SINCE"
            );

    private static string TextOf(MemoryStream stream) =>
        Encoding.UTF8.GetString(stream.GetBuffer(), 0, (int)stream.Length).Trim();
}
