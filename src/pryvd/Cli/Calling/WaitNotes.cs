using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Printing;

namespace Pryvd.Cli.Calling;

/// <summary>
/// Tells a waiting user what instances are waiting for, according to the leader's plan. Each reason is printed once, and again
/// only when it changes.
/// </summary>
internal sealed class WaitNotes(Call call)
{
    private const int MostAtOnce = 3;

    private readonly Dictionary<string, string> _said = new(StringComparer.Ordinal);

    /// <param name="ids">The instance ids. Only the first few are explained.</param>
    /// <param name="standing">Their state, such as "has no node yet".</param>
    /// <param name="before">Called before anything is printed.</param>
    public async Task Tell(IEnumerable<string> ids, string standing, Action? before = null)
    {
        foreach (var id in ids.Take(MostAtOnce).ToList())
        {
            var (why, _) = await Why(id);
            Tell(id, $"{standing}{(why.Length > 0 ? $": {why}" : "")}", before);
        }
    }

    public void Tell(string id, string text, Action? before = null)
    {
        if (_said.GetValueOrDefault(id) != text)
        {
            _said[id] = text;
            before?.Invoke();
            Report.Note(call.Terminal, Visible.Of($"{id} {text}"));
        }
    }

    /// <summary>Returns what the instance is waiting for, and whether an operator must intervene.</summary>
    public async Task<(string Text, bool NeedsPerson)> Why(string id)
    {
        try
        {
            var reply = await call.Once(options => call.Daemon.Components.ExplainInstanceAsync(new ExplainInstanceRequest { Instance = id }, options));
            return (string.Join("; ", reply.Next), reply.NeedsPerson);
        }
        catch (RpcException e) when (!call.Stop.IsCancellationRequested)
        {
            return ($"the reason is not available: {e.Status.Detail}", false);
        }
    }
}
