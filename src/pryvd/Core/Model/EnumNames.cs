using Pryvd.Model.Jobs;

namespace Pryvd.Model;

/// <summary>The lower-case names of roles and states, as used in storage, output and requests.</summary>
public static class EnumNames
{
    private static readonly string[] States = NamesOf<NodeState>();

    private static readonly string[] Roles = NamesOf<NodeRole>();

    private static readonly string[] JobStates = NamesOf<JobState>();

    private static readonly string[] WorkStates = NamesOf<WorkState>();

    private static readonly string[] Conditions = ["none", "disk_filling", "disk_full", "disk_slow"];

    public static string Word(this NodeState state) => States[(int)state];

    public static string Word(this NodeRole role) => Roles[(int)role];

    public static string Word(this JobState state) => JobStates[(int)state];

    public static string Word(this WorkState state) => WorkStates[(int)state];

    /// <summary>Returns the name in snake case, such as disk_full.</summary>
    public static string Word(this NodeConditionKind kind) => Conditions[(int)kind];

    public static bool TryParseCondition(string text, out NodeConditionKind kind)
    {
        var position = Array.IndexOf(Conditions, text);
        kind = (NodeConditionKind)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseWorkState(string text, out WorkState state)
    {
        var position = Array.IndexOf(WorkStates, text);
        state = (WorkState)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseJobState(string text, out JobState state)
    {
        var position = Array.IndexOf(JobStates, text);
        state = (JobState)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseState(string text, out NodeState state)
    {
        var position = Array.IndexOf(States, text);
        state = (NodeState)Math.Max(position, 0);
        return position >= 0;
    }

    /// <summary>An empty string parses as <see cref="NodeRole.Auto"/>.</summary>
    public static bool TryParseRole(string text, out NodeRole role)
    {
        var position = text.Length == 0 ? 0 : Array.IndexOf(Roles, text);
        role = (NodeRole)Math.Max(position, 0);
        return position >= 0;
    }

    private static string[] NamesOf<T>()
        where T : struct, Enum => [.. Enum.GetNames<T>().Select(name => name.ToLowerInvariant())];
}
