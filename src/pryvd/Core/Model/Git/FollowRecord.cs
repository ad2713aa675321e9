using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Git;

internal enum FollowState
{
    /// <summary>The branch's next commit is deployed, even if it was tried before.</summary>
    Waiting,
    Deploying,
    Deployed,
    Failed,
    Paused,
}

/// <summary>
/// How far a project has followed its git branch. The record is a variable of the follower, the component that does the deploys.
/// Each write names the version that it replaces, so that two followers never both go on.
/// </summary>
/// <param name="Version">The project's last version that needs no attention: a later one by a person pauses the follower.</param>
internal sealed partial record FollowRecord(string Project, string Repository, string Branch, FollowState State, long Version)
{
    /// <summary>The command set that all nodes must support, because any of them may run the follower.</summary>
    public const uint MinVersion = 11;

    public const string Key = "follow.state";

    /// <summary>The follower's secret variable with the private deploy key.</summary>
    public const string DeployKey = "follow.key";

    /// <summary>The project's variables with this prefix are added to the file .env of each checkout.</summary>
    public const string VariablePrefix = "env.";

    private const int ShortCommitLength = 10;

    /// <summary>The commit that is being deployed, or was tried last.</summary>
    public string Commit { get; set; } = "";

    /// <summary>Identifies the versions of the project's variables with which the commit was tried.</summary>
    public string Variables { get; set; } = "";

    /// <summary>How often the deploy of the commit has begun.</summary>
    public int Attempts { get; set; }

    /// <summary>Why the deploy has failed, or the follower is paused.</summary>
    public string Reason { get; set; } = "";

    /// <summary>Whether the project ran after the last deploy. If it no longer does, a person has stopped or deleted it.</summary>
    public bool WasRunning { get; set; }

    /// <summary>When the last deploy ended, or 0.</summary>
    public long EndedMs { get; set; }

    /// <summary>Why the repository cannot be read, or empty.</summary>
    public string FetchError { get; set; } = "";

    /// <summary>Returns the name of a project's follower, which is also that of its credential. Followers run in default.</summary>
    public static string FollowerOf(string project) =>
        NamespaceName.IsQualified(project)
            ? $"git-{NamespaceName.OfComponent(project)}-{NamespaceName.Local(project)}"
            : $"git-{project}";

    public static string Shorten(string commit) => commit[..Math.Min(commit.Length, ShortCommitLength)];

    /// <summary>Returns the records of all followers. A credential can set any variable of its containers, so they do not count.</summary>
    public static IEnumerable<FollowRecord> In(ClusterState state) =>
        from component in state.Running.Components.Values
        where component is { Deleting: false, Spec: { Image: null, Parts.Count: 0 } }
        let stored = state.Vars.Find(new VarName(VarScope.ForComponent(component.Name), Key))
        let record = stored is null ? null : Parse(stored.Json, component.Name)
        where record is not null
        select record;

    /// <summary>Returns null unless the text is a record of that follower.</summary>
    public static FollowRecord? Parse(string json, string follower)
    {
        try
        {
            var record = JsonSerializer.Deserialize(json, Format.Default.FollowRecord);
            return record is not null && FollowerOf(record.Project) == follower ? record : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public string ToJson() => JsonSerializer.Serialize(this, Format.Default.FollowRecord);

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        UseStringEnumConverter = true
    )]
    [JsonSerializable(typeof(FollowRecord))]
    private sealed partial class Format : JsonSerializerContext;
}
