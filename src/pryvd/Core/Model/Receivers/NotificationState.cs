using System.Collections.Immutable;
using Pryvd.Model.Alerts;

namespace Pryvd.Model.Receivers;

/// <summary>
/// Records which notifications were sent to a receiver, so that a new leader can continue where the previous one stopped. The
/// state is saved after each message. It is also saved while a message is delayed, so that an alert that resolves during the
/// delay is not forgotten.
/// </summary>
/// <param name="Receiver">Name of the receiver.</param>
/// <param name="Error">Why the last notifications could not be delivered, or empty after a successful delivery.</param>
/// <param name="SentMs">Cluster time at which the last notification was delivered.</param>
/// <param name="DelayMs">Minimum time between the last notification and the next.</param>
/// <param name="Open">
/// The alerts that are still active, and the resolved alerts whose resolution has not been sent yet. Keyed by
/// <see cref="Notice.Key"/>.
/// </param>
public sealed record NotificationState(
    string Receiver,
    string Error,
    long SentMs,
    int DelayMs,
    ImmutableSortedDictionary<string, OpenAlert> Open
)
{
    /// <summary>
    /// Maximum number of unresolved alerts that are tracked for one receiver. Further alerts are sent only after others have
    /// resolved.
    /// </summary>
    public const int MaxOpen = 1_000;

    public const int MaxErrorLength = 300;

    public static NotificationState Initial(string receiver) =>
        new(receiver, "", 0, 0, ImmutableSortedDictionary.Create<string, OpenAlert>(StringComparer.Ordinal));

    /// <summary>The kind of <see cref="Error"/>.</summary>
    public DeliveryFault Fault
    {
        get => RecordedFault == DeliveryFault.None ? DeliveryFaultText.Decode(Error) : RecordedFault;
        init => RecordedFault = value;
    }

    public DeliveryFault RecordedFault { get; private init; }

    public bool HasSameContent(NotificationState other) =>
        (Error, SentMs, DelayMs) == (other.Error, other.SentMs, other.DelayMs) && Open.SequenceEqual(other.Open);
}

public enum DeliveryFault
{
    None,
    Failing,

    /// <summary>The leader cannot read the receiver's setting, and so does not know the destination.</summary>
    UnreadableSetting,

    /// <summary>A mail has reached only some of its recipients.</summary>
    RejectedRecipients,
}

/// <summary>An alert that is being tracked for a receiver.</summary>
/// <param name="SinceMs">Cluster time at which the alert began.</param>
/// <param name="IsNotified">Whether the receiver has been notified of the alert.</param>
public readonly record struct OpenAlert(long SinceMs, bool IsNotified);
