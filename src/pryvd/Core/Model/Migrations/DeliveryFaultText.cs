namespace Pryvd.Model.Receivers;

/// <summary>Below cluster version 11, only the first words of a receiver's error tell its kind.</summary>
public static class DeliveryFaultText
{
    public const string Unreadable = "its setting cannot be read: ";
    public const string Rejected = "not delivered to all addresses: ";

    public static DeliveryFault Decode(string error) =>
        error switch
        {
            "" => DeliveryFault.None,
            _ when error.StartsWith(Unreadable, StringComparison.Ordinal) => DeliveryFault.UnreadableSetting,
            _ when error.StartsWith(Rejected, StringComparison.Ordinal) => DeliveryFault.RejectedRecipients,
            _ => DeliveryFault.Failing,
        };
}
