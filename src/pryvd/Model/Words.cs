using Pryvd.Model.Jobs;

namespace Pryvd.Model;

/// <summary>The lower-case names of roles and states, as used in storage, output and requests.</summary>
public static class Words
{
    private static readonly string[] States = WordsOf<NodeState>();

    private static readonly string[] Roles = WordsOf<NodeRole>();

    private static readonly string[] JobStates = WordsOf<JobState>();

    private static readonly string[] WorkStates = WordsOf<WorkState>();

    private static readonly string[] Troubles = ["none", "disk_filling", "disk_full", "disk_slow"];

    public static string Word(this NodeState state) => States[(int)state];

    public static string Word(this NodeRole role) => Roles[(int)role];

    public static string Word(this JobState state) => JobStates[(int)state];

    public static string Word(this WorkState state) => WorkStates[(int)state];

    /// <summary>Returns the name in snake case, such as disk_full.</summary>
    public static string Word(this TroubleKind kind) => Troubles[(int)kind];

    public static bool TryParseTrouble(string word, out TroubleKind kind)
    {
        var position = Array.IndexOf(Troubles, word);
        kind = (TroubleKind)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseWorkState(string word, out WorkState state)
    {
        var position = Array.IndexOf(WorkStates, word);
        state = (WorkState)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseJobState(string word, out JobState state)
    {
        var position = Array.IndexOf(JobStates, word);
        state = (JobState)Math.Max(position, 0);
        return position >= 0;
    }

    public static bool TryParseState(string word, out NodeState state)
    {
        var position = Array.IndexOf(States, word);
        state = (NodeState)Math.Max(position, 0);
        return position >= 0;
    }

    /// <summary>An empty string parses as <see cref="NodeRole.Auto"/>.</summary>
    public static bool TryParseRole(string word, out NodeRole role)
    {
        var position = word.Length == 0 ? 0 : Array.IndexOf(Roles, word);
        role = (NodeRole)Math.Max(position, 0);
        return position >= 0;
    }

    private static string[] WordsOf<T>()
        where T : struct, Enum => [.. Enum.GetNames<T>().Select(name => name.ToLowerInvariant())];
}
