using System.Collections.Immutable;
using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>Determines whether a disk is full or will be soon, from its free space over the last hour.</summary>
public sealed record DiskSpaceTrend
{
    private const long Mebibyte = 1 << 20;

    /// <summary>
    /// Upper limit for the free space below which a disk counts as filling up. Without this limit, the usual threshold of 10 %
    /// would trigger the warning too early on a large disk.
    /// </summary>
    private const long MaxFillingThreshold = 10_240 * Mebibyte;

    /// <summary>
    /// Cap on the free-space threshold for a full disk. It equals the space that the daemon leaves free when it writes artifacts
    /// and copies of instance data.
    /// </summary>
    private const long MaxFullThreshold = 64 * Mebibyte;

    /// <summary>
    /// A disk counts as healthy again only when its free space reaches the threshold times this factor. This prevents flapping.
    /// </summary>
    private const double Hysteresis = 1.25;

    private static readonly TimeSpan HistoryLength = TimeSpan.FromHours(1);
    private static readonly TimeSpan MinHistory = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long the disk must be observed before its fill rate is trusted for predicting that the disk will soon be full.
    /// </summary>
    private static readonly TimeSpan SteadyAfter = TimeSpan.FromMinutes(50);
    private static readonly TimeSpan Soon = TimeSpan.FromHours(12);
    private static readonly TimeSpan Far = TimeSpan.FromDays(30);

    public static readonly DiskSpaceTrend Unknown = new();

    private ImmutableQueue<(TimeSpan At, long FreeBytes)> History { get; init; } = [];

    private TimeSpan Now { get; init; }

    public DiskSpace Space { get; private init; }

    /// <summary>Whether the disk has enough space (None), is filling up, or is full.</summary>
    public NodeConditionKind Kind { get; private init; }

    /// <summary>
    /// Time until the disk is full at the rate of the last hour. Null if it is not filling up, or the rate is not known yet.
    /// </summary>
    public TimeSpan? FullIn
    {
        get
        {
            if (History.IsEmpty || Now - History.Peek().At is var time && time < MinHistory)
            {
                return null;
            }

            var taken = History.Peek().FreeBytes - Space.FreeBytes;
            return taken <= 0 ? null : time * Math.Min((double)Space.FreeBytes / taken, 1_000_000);
        }
    }

    /// <param name="space">The current free space.</param>
    /// <param name="now">Time on any monotonic clock.</param>
    public DiskSpaceTrend WithSample(DiskSpace space, TimeSpan now)
    {
        var history = History.Enqueue((now, space.FreeBytes));
        while (now - history.Peek().At > HistoryLength)
        {
            history = history.Dequeue();
        }

        var next = this with { History = history, Space = space, Now = now };
        return next with { Kind = next.Classify(Kind) };
    }

    /// <summary>Returns the warning for operators, or null while there is enough space.</summary>
    /// <param name="node">The node's name.</param>
    /// <param name="taken">A description of what takes up most of the disk space.</param>
    public NodeCondition? ToCondition(string node, string taken)
    {
        var forecast =
            Kind == NodeConditionKind.DiskFilling && FullIn is { } soon && soon < Far
                ? $", and at the current rate it is full in {Age.Format((long)soon.TotalMilliseconds)}"
                : "";
        var reassurance = Kind == NodeConditionKind.DiskFull ? "; the node itself keeps running" : "";
        return Kind == NodeConditionKind.None
            ? null
            : new(
                Kind,
                (Kind == NodeConditionKind.DiskFull ? $"The disk of {node} is full" : $"The disk of {node} is nearly full")
                    + $": {RemainingText}{forecast}. "
                    + $"Largest use: {taken}. Delete unneeded files, enlarge the disk, or move projects to other nodes{reassurance}."
            );
    }

    private string RemainingText =>
        Space.Files > 0 && Space.FreeFiles < Space.Files / 20
            ? $"{Space.FreeFiles} more files can be created on the disk"
            : $"{Quantities.FormatApproximateSize(Space.FreeBytes)} of {Quantities.FormatApproximateSize(Space.Bytes)} are free";

    private NodeConditionKind Classify(NodeConditionKind before)
    {
        if (
            IsShort(
                before == NodeConditionKind.DiskFull,
                Math.Min(Space.Bytes / 50, MaxFullThreshold),
                Math.Max(1, Space.Files / 1_000)
            )
        )
        {
            return NodeConditionKind.DiskFull;
        }

        if (
            IsShort(before != NodeConditionKind.None, Math.Min(Space.Bytes / 10, MaxFillingThreshold), Space.Files / 20)
            || IsSoonFull
        )
        {
            return NodeConditionKind.DiskFilling;
        }

        return NodeConditionKind.None;
    }

    private bool IsShort(bool wasShort, long bytes, long files) =>
        Space.FreeBytes < (wasShort ? Hysteresis : 1) * bytes
        || (Space.Files > 0 && Space.FreeFiles < (wasShort ? Hysteresis : 1) * files);

    private bool IsSoonFull => Now - History.Peek().At >= SteadyAfter && FullIn < Soon;
}
