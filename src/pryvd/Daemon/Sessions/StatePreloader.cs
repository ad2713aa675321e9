using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// Opens the state store in the background at startup, because loading a large state is the slowest step. The node takes over the
/// store when it connects to its cluster. A startup step that may replace the state must close the store first.
/// </summary>
internal sealed class StatePreloader : IAsyncDisposable
{
    private Task<StateStore>? _opening;

    private StatePreloader(string folder) => _opening = Task.Run(() => StateStore.Open(folder));

    public static StatePreloader Start(DataFolder folder) => new(folder.Path);

    /// <summary>
    /// Transfers ownership to the caller, who must dispose the store and handle a failure to open it. Returns null if the store
    /// was already taken.
    /// </summary>
    public Task<StateStore>? Take() => Interlocked.Exchange(ref _opening, null);

    public async ValueTask DisposeAsync()
    {
        if (Take() is { } opening)
        {
            // A failure is ignored here: the next attempt to open the store will report it.
            await Task.WhenAny(opening);
            if (opening.IsCompletedSuccessfully)
            {
                (await opening).Dispose();
            }
        }
    }
}
