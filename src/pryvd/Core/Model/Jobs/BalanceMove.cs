using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

internal enum BalanceAction
{
    /// <summary>The instance moves to its standby, and its node becomes the standby.</summary>
    Swap,

    /// <summary>The follower on the target becomes the primary.</summary>
    Switchover,

    /// <summary>An instance without data starts on the target.</summary>
    Restart,

    /// <summary>All data is copied to the target.</summary>
    Copy,
}

/// <summary>One step of a rebalance.</summary>
/// <param name="Project">The name that users know. The steps of one project follow each other.</param>
/// <param name="Instance">For a switchover, the instance without the number of a replica.</param>
/// <param name="From">The name of a node, like <paramref name="To"/>.</param>
internal sealed record BalanceMove(string Project, InstanceId Instance, string From, string To, BalanceAction Action)
{
    /// <summary>Shown in the plan, and not stored.</summary>
    public string Reason { get; init; } = "";

    /// <summary>Declares a field of a job that holds a list of steps.</summary>
    public static JobField<IReadOnlyList<BalanceMove>> ListField(string key) =>
        new(
            key,
            text => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Parse)],
            moves => string.Join(' ', moves.Select(move => move.Format()))
        );

    private string Format() => string.Join(',', Project, $"{Instance}", From, To, ComponentEnumNames.WordOf(Action));

    private static BalanceMove Parse(string text) =>
        text.Split(',') is [var project, var name, var from, var to, var word]
        && InstanceId.TryParse(name, out var instance)
        && ComponentEnumNames.TryParse<BalanceAction>(word, out var action)
            ? new BalanceMove(project, instance, from, to, action)
            : throw new FormatException($"'{text}' is not a step of a rebalance");
}
