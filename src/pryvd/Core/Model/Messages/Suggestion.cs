using Pryvd.Model.Components;

namespace Pryvd.Model.Messages;

/// <summary>A command on a project or an instance that a message recommends. The message may append options.</summary>
public sealed record Suggestion(string Verb)
{
    public static readonly Suggestion Adopt = new("component adopt");
    public static readonly Suggestion BackupCreate = new("backup create");
    public static readonly Suggestion BackupList = new("backup list");
    public static readonly Suggestion BackupRestore = new("backup restore") { ChangesAllMembers = true };
    public static readonly Suggestion BackupVerify = new("backup verify");
    public static readonly Suggestion CloneProject = new("clone");
    public static readonly Suggestion DataList = new("data list");
    public static readonly Suggestion DataLost = new("data lost");
    public static readonly Suggestion Delete = new("delete");
    public static readonly Suggestion Explain = new("explain");
    public static readonly Suggestion Export = new("component export");
    public static readonly Suggestion Failover = new("failover");
    public static readonly Suggestion ForgetData = new("component forget-data");
    public static readonly Suggestion History = new("history");
    public static readonly Suggestion Logs = new("logs");
    public static readonly Suggestion Move = new("move");
    public static readonly Suggestion Pause = new("component pause");
    public static readonly Suggestion Promote = new("component promote");
    public static readonly Suggestion Render = new("component render");
    public static readonly Suggestion Restart = new("restart") { ChangesAllMembers = true };
    public static readonly Suggestion Restore = new("restore") { ChangesAllMembers = true };
    public static readonly Suggestion RestoreCopy = new("restore --from");
    public static readonly Suggestion Resume = new("component resume");
    public static readonly Suggestion Rollback = new("rollback");
    public static readonly Suggestion Show = new("show");
    public static readonly Suggestion Start = new("component start");
    public static readonly Suggestion Stop = new("component stop");
    public static readonly Suggestion Switchover = new("component switchover");
    public static readonly Suggestion Trigger = new("trigger");

    /// <summary>Whether the command, given the name of a project, also changes its databases and its copies on other nodes.</summary>
    private bool ChangesAllMembers { get; init; }

    public string For(string target) => $"pryvd {Verb} {target}";

    public string For(InstanceId instance) => For($"{instance}");

    public string For(Assignment assignment) => For((assignment.Parent ?? assignment).Spec, $"{assignment.Instance}");

    public string For(ClusterState state, InstanceId instance) => For(state, $"{instance}");

    public string For(ClusterState state, string target) => For(DisplayNames.SpecOf(state, target.Split('/')[0]), target);

    /// <summary>Omits the number of an instance, unless the command would then change more than that instance.</summary>
    public string For(ComponentSpec? spec, string target)
    {
        var isSame =
            spec?.Name == target.Split('/')[0]
            && DisplayNames.IsSingle(spec)
            && !(ChangesAllMembers && Projects.Project.MemberSpecsOf(spec!).Skip(1).Any());
        return For(isSame ? DisplayNames.Format(spec, target) : target);
    }
}
