using Pryvd.Mirror.Changes;

namespace Pryvd.Mirror.Receiver;

/// <summary>The last state that a standby's tree had in common with a sender's, and the changes since then.</summary>
internal sealed class CommonState(StandbyStore store)
{
    /// <inheritdoc cref="Control.ReceiverRequest.ChangeLog"/>
    public string? LogPath { get; set; }

    /// <inheritdoc cref="StreamPlace.Intents"/>
    public long Intents { get; set; } = StreamPlace.UnknownIntents;

    /// <summary>The state of the tree and the journal. Its stream is 0 if they may differ from that state.</summary>
    public StreamPlace Place =>
        new(store.State is { IsComplete: true, StandbyId.Length: > 0 } state ? state.Stream : 0, store.Position, Intents);

    private ChangeLogFile? Log => LogPath is null ? null : new ChangeLogFile(LogPath, store.Tree);

    /// <summary>Returns what a former home has changed since the given state, or null if that is unknown.</summary>
    public ChangeSet? ChangesSince(StreamPlace origin)
    {
        var isUntouched = store.State is { Stream: 0, Applied.Position: 0 };
        if (!isUntouched || Log?.Read() is not { } history)
        {
            return null;
        }

        // No sender has seen what other programs have done since.
        history.Begin(stream: -1, now: long.MaxValue, deadline: long.MaxValue);
        return history.Since(origin, running: -1);
    }

    /// <summary>Called before a catch-up changes the tree.</summary>
    public void DeleteLog()
    {
        if (File.Exists(LogPath))
        {
            Log!.Delete();
        }
    }

    /// <summary>Begins the log of a promoted tree.</summary>
    public void StoreOrigin(StreamPlace origin)
    {
        if (origin.Stream != 0 && Log is { } log)
        {
            log.Write(log.Encode(ChangeHistory.ForPromotion(origin, ChangeLogFile.Now)));
            log.Close();
        }
    }
}
