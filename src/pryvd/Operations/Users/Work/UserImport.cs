using System.Text;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// One pass of a user's data from another instance to one on this node. The export hook's output there is piped to the import
/// hook here.
/// </summary>
/// <param name="ask">Creates the opening message of the stream for a hook on the other side.</param>
internal sealed class UserImport(AgentParts parts, UserHooks hooks, UserMove move, Func<string, StreamOpening> ask)
{
    private const int MostMark = UserMove.MostMark;

    /// <returns>The cursor that the import hook reported.</returns>
    /// <exception cref="WorkException">A hook failed.</exception>
    /// <exception cref="RpcException">The other node rejected the request or does not answer.</exception>
    public async Task<string> RunAsync(CancellationToken cancel)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var program = await hooks.PrepareAsync(move, move.To, HookNames.Import, life.Token);
        Exception? broken = null;
        var said = new MemoryStream();
        try
        {
            var end = await new JoinedProgram(program, parts.Driver).RunAsync(FeedAsync, (output, stop) => KeepAsync(output, said, stop), life.Token);
            if (broken is null && end.ExitCode != 0)
            {
                throw new WorkException($"hook import exited with code {end.ExitCode}: {end.LastWords}");
            }
        }
        catch (OperationCanceledException) when (broken is not null)
        {
            // The export's error is thrown below.
        }

        return broken is null ? MarkOf(said) : throw broken;

        // A partial export would look complete, so the import hook is killed before it sees the end of its input.
        async Task FeedAsync(Stream input, CancellationToken stop)
        {
            try
            {
                await ReadAsync(HookNames.Export, input, stop);
            }
            catch (Exception failure) when (failure is RpcException or WorkException)
            {
                broken = failure;
                await life.CancelAsync();
            }
        }
    }

    /// <summary>If the component has a verify hook, checks that its output is the same on both sides.</summary>
    /// <exception cref="WorkException">The outputs differ.</exception>
    public async Task CompareAsync(CancellationToken cancel)
    {
        if (State.Running.Assignments.ServingOf(move.To)?.Spec.Hooks.ContainsKey(HookNames.Verify) != true)
        {
            return;
        }

        using var there = new MemoryStream();
        var asking = ReadAsync(HookNames.Verify, there, cancel);
        var here = (await hooks.RunNowAsync(move, move.To, HookNames.Verify, cancel)).Trim();
        await asking;
        if (TextOf(there) is var other && other != here)
        {
            throw new WorkException($"the data differs: verify says '{Clip.To(other, MostMark)}' in {move.From} and '{Clip.To(here, MostMark)}' in {move.To}");
        }
    }

    private ClusterState State => parts.Session.Store.Read().State;

    private async Task ReadAsync(string hook, Stream into, CancellationToken cancel)
    {
        var source = State.Running.Assignments.ServingOf(move.From) is { } held && State.Nodes.Find(held.Node) is { } found ? found : throw new WorkException($"{move.From} is no longer on any node");
        using var call = parts.Session.Channels.Streams(source.Id.Value, source.Address).Join(cancellationToken: cancel);
        await call.RequestStream.WriteAsync(new StreamPiece { Opening = ask(hook) }, cancel);
        await call.RequestStream.CompleteAsync();
        var end = await StreamCopy.ReceiveAsync(call.ResponseStream, into, cancel)
            ?? throw new RpcException(new Status(StatusCode.Unavailable, $"the stream from {source.Name} was cut off"));
        if (end.ExitCode != 0)
        {
            throw new WorkException($"hook {hook} of {move.From} exited with code {end.ExitCode}: {end.LastWords}");
        }
    }

    private static async Task KeepAsync(Stream output, MemoryStream into, CancellationToken cancel)
    {
        var buffer = new byte[4_096];
        for (int read; (read = await output.ReadAsync(buffer, cancel)) > 0;)
        {
            into.Write(buffer, 0, (int)Math.Min(read, (MostMark * 4) + 1 - into.Length));
        }
    }

    private static string MarkOf(MemoryStream said) => TextOf(said) is var mark && UserMove.IsMark(mark)
        ? mark
        : throw new WorkException($"hook import printed more than a mark: one line of at most {MostMark} characters, which the next export gets as PRYVD_SINCE");

    private static string TextOf(MemoryStream stream) => Encoding.UTF8.GetString(stream.GetBuffer(), 0, (int)stream.Length).Trim();
}
