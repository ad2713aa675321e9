using Pryvd.Agent.Runner;
using Pryvd.Mirror.Control;

namespace Pryvd.Agent.Mirroring;

/// <summary>Opens a state of a mirrored standby as a read-only folder, which the receiver serves while the standby changes.</summary>
internal static class StandbyView
{
    /// <param name="receiver">The view ends with this connection, which the result takes over.</param>
    public static async Task<OpenCopy> OpenAsync(ControlConnection receiver, ReceiverRequest request, CancellationToken cancel)
    {
        try
        {
            var reply = await receiver.CallAsync(request, cancel);
            var folder = reply.Folder ?? throw new IOException("the standby is incomplete");
            if (!Directory.Exists(folder))
            {
                await CheckAsync(cancel);
                throw new IOException("the daemon does not see the mounts that the guard makes");
            }

            return new OpenCopy(folder, receiver)
            {
                Name = Path.GetFileName(request.Tree),
                Version = reply.Status is { } status ? StandbyVersion.Of(status) : null,
                IsUpToDate = reply.Status?.IsUpToDate ?? true,
                CheckAsync = CheckAsync,
            };
        }
        catch
        {
            receiver.Dispose();
            throw;
        }

        Task CheckAsync(CancellationToken token) =>
            receiver.CallAsync(new ReceiverRequest(ReceiverAction.CheckView, request.Tree), token);
    }
}
