using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Core;

/// <summary>The agent's files in the data folder.</summary>
/// <param name="Data">Absolute path.</param>
public sealed record AgentPaths(string Data)
{
    public const string ArrivingMark = ".moving-";
    public const string CopyingMark = ".copying-";
    public const string DepartedMark = CopyPolicy.RetiredSuffix;
    public const string StandbyMark = ".standby";

    /// <summary>What was in the way of other data, or was given up for it.</summary>
    public const string FormerMark = ".former-";

    /// <summary>Artifacts by their content.</summary>
    public string Artifacts => $"{Data}/artifacts";

    /// <summary>Unpacked versions: COMPONENT/VERSION-CONTENT.</summary>
    public string Versions => $"{Data}/components";

    public string Homes => $"{Data}/homes";

    public string Scratches => $"{Data}/scratch";

    /// <summary>Users' data on its way to a backup or from one, in a folder for each job.</summary>
    public string UserBackups => $"{Data}/user-backups";

    /// <summary>Rendered files.</summary>
    public string Files => $"{Data}/files";

    /// <summary>Output of instances.</summary>
    public string Logs => $"{Data}/logs";

    public string Version(VersionKey key) => string.Create(CultureInfo.InvariantCulture, $"{Versions}/{key.Component}/{key.Version}-{key.Content}");

    /// <summary>Parts share the home of their instance.</summary>
    public string Home(InstanceId instance) => $"{Homes}/{instance.Whole}";

    /// <summary>Where a move copies a home to, in a folder of its own beside where it will be.</summary>
    public string Copied(InstanceId instance, long job) => string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{CopyingMark}{job}/home");

    /// <summary>A link to the copy that a move makes.</summary>
    public string CopyLink(InstanceId instance, long job) => string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}.copy-{job}");

    /// <summary>Where a job brings the data of a backup, or an instance writes what is to be saved: beside its home.</summary>
    public string Arriving(InstanceId instance, long job) => string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{ArrivingMark}{job}");

    /// <summary>What this node knows of the last backup of an instance.</summary>
    public string SavedBefore(InstanceId instance) => $"{Data}/saved/{instance.ToString().Replace('/', ':')}";

    /// <summary>What a job knows of the files that it copies, beside the copy.</summary>
    public string CopyLists(InstanceId instance, long job) => string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{CopyingMark}{job}/files");

    /// <summary>The standby of an instance that has its home elsewhere. Its name is none of a home.</summary>
    public string Standby(InstanceId instance) => $"{Home(instance)}{StandbyMark}";

    /// <summary>What a job left behind on the node that had the home.</summary>
    public string Departed(InstanceId instance, long job) => string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{DepartedMark}{job}");

    public string Scratch(InstanceId instance) => $"{Scratches}/{instance.Whole}";

    public string FilesOf(InstanceId instance) => $"{Files}/{instance}";

    /// <summary>The folder of the instance, with those of all its parts.</summary>
    public string RootOf(Assignment assignment) => assignment.Spec.KeepsData ? Home(assignment.Instance) : Scratch(assignment.Instance);

    /// <summary>The instance's own folder; of a part that is a program, one within it.</summary>
    public string DataOf(Assignment assignment) => RootOf(assignment) + PlaceOf(assignment);

    /// <summary>Where that is below the folder of the instance; empty for the folder itself.</summary>
    public static string PlaceOf(Assignment assignment) => assignment is not { Whole: not null, Spec: { Image: null, Folders: var folders } } ? ""
        : folders.TryGetValue("", out var name) ? $"/{name}"
        : $"/{SpecRules.OwnFolders}/{assignment.Program.Part}";

    public string LogsOf(InstanceId instance) => $"{Logs}/{instance}";
}
