using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Core;

/// <summary>Paths of the agent's files in the data folder.</summary>
/// <param name="Data">Absolute path of the daemon's data directory.</param>
public sealed record AgentPaths(string Data)
{
    public const string StagingSuffix = ".moving-";
    public const string CopyingSuffix = ".copying-";
    public const string MovedSuffix = CopyPolicy.RetiredSuffix;
    public const string StandbySuffix = ".standby";
    public const string SnapshotReferencesName = ".snapshots";

    /// <summary>Name suffix of an old data folder that was replaced.</summary>
    public const string RetiredSuffix = CopyPolicy.FormerSuffix;

    /// <summary>The content-addressed artifact store.</summary>
    public string Artifacts => $"{Data}/artifacts";

    /// <summary>
    /// Folder of the unpacked component versions. Each version is in a subfolder named COMPONENT/VERSION-CONTENT.
    /// </summary>
    public string Versions => $"{Data}/components";

    public string Homes => $"{Data}/homes";

    /// <summary>
    /// Folder with the latest snapshot of each instance's data, used only to detect changes. The snapshots share disk blocks with
    /// the data. The leading dot keeps the name from colliding with a component's folder.
    /// </summary>
    public string SnapshotReferences => $"{Homes}/{SnapshotReferencesName}";

    /// <summary>Folder with the sockets and logs of the mirror's processes.</summary>
    public string Mirrors => $"{Data}/mirrors";

    public string MirrorReceiver => $"{Mirrors}/receiver";

    public string MirrorSender(InstanceId instance) => $"{Mirrors}/{instance.ToString().Replace('/', ':')}";

    /// <summary>The reverse of <see cref="MirrorSender"/>. Returns null for other folders.</summary>
    public static InstanceId? InstanceOfSender(string folder) =>
        InstanceId.TryParse(folder[(folder.LastIndexOf('/') + 1)..].Replace(':', '/'), out var instance) ? instance : null;

    public string Scratches => $"{Data}/scratch";

    /// <summary>Staging area for backups and restores of users' data, with one folder per job.</summary>
    public string UserBackups => $"{Data}/user-backups";

    /// <summary>Folder of the configuration files that are rendered from templates.</summary>
    public string Files => $"{Data}/files";

    /// <summary>Folder of the instances' log output.</summary>
    public string Logs => $"{Data}/logs";

    public string Version(VersionKey key) =>
        string.Create(CultureInfo.InvariantCulture, $"{Versions}/{key.Component}/{key.Version}-{key.Content}");

    /// <summary>The folder with all copies of a component's data on this node.</summary>
    public string HomesOf(string component) => $"{Homes}/{component}";

    /// <summary>The data folder of an instance, which all of its programs (parts) share.</summary>
    public string Home(InstanceId instance) => $"{Homes}/{instance.Parent}";

    /// <summary>
    /// The temporary folder that receives an instance's data during a move. It is next to the future data folder.
    /// </summary>
    public string Copied(InstanceId instance, long job) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{CopyingSuffix}{job}/home");

    /// <summary>A link to the folder into which a move job copies the instance's data.</summary>
    public string CopyLink(InstanceId instance, long job) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}.copy-{job}");

    /// <summary>
    /// A temporary folder next to the instance's data folder. It holds data that is being restored, or that was exported for a
    /// backup.
    /// </summary>
    public string Staging(InstanceId instance, long job) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{StagingSuffix}{job}");

    /// <summary>Path of the file in which this node records the last backup of an instance.</summary>
    public string LastBackupInfo(InstanceId instance) => $"{Data}/saved/{instance.ToString().Replace('/', ':')}";

    /// <summary>Path of the file with the id of this node's last backup of an instance, or of the cluster state.</summary>
    /// <param name="source">Tells apart the folders from which the same subject is backed up.</param>
    public string LastBackupId(string subject, string source = "") => $"{Data}/saved/{subject.Replace('/', ':')}~id{source}";

    /// <summary>Folder of the file lists that a job uses while copying the instance's data.</summary>
    public string CopyLists(InstanceId instance, long job) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{CopyingSuffix}{job}/files");

    /// <summary>
    /// The folder in which this node stores a standby copy of an instance's data. The name cannot collide with the name of a data
    /// folder.
    /// </summary>
    public string Standby(InstanceId instance) => $"{Home(instance)}{StandbySuffix}";

    /// <summary>
    /// Path of a standby snapshot that was taken between the two times, which are cluster times in milliseconds.
    /// </summary>
    public string History(InstanceId instance, long earliestMs, long latestMs) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{CopyPolicy.HistorySuffix}{earliestMs}-{latestMs}");

    /// <summary>The folder in which an instance's old data is kept after the instance has moved to another node.</summary>
    public string MovedAway(InstanceId instance, long job) =>
        string.Create(CultureInfo.InvariantCulture, $"{Home(instance)}{MovedSuffix}{job}");

    public string Scratch(InstanceId instance) => $"{Scratches}/{instance.Parent}";

    /// <summary>The parent of <see cref="Caches"/>. The leading dot keeps the name from colliding with a volume.</summary>
    public string AllCaches(InstanceId instance) => $"{Scratch(instance)}/.caches";

    /// <summary>
    /// The folder with an instance's cache volumes. Moved or restored data gets a new one, because the old files were derived
    /// from other data.
    /// </summary>
    public string Caches(Assignment assignment) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{AllCaches(assignment.Instance)}/{assignment.HomeJob}-{assignment.History.Lineage}"
        );

    /// <summary>
    /// The folder with an instance's rendered configuration files. If the instance has only one program, its temporary process
    /// during an update gets a sibling folder instead of a subfolder.
    /// </summary>
    public string FilesOf(InstanceId instance) =>
        instance.Part == StandIns.Name ? $"{Files}/{instance.Parent}.{StandIns.Name}" : $"{Files}/{instance}";

    /// <summary>The instance's top-level folder, which contains one subfolder for each of its programs.</summary>
    public string RootOf(Assignment assignment) =>
        assignment.Spec.KeepsData ? Home(assignment.Instance) : Scratch(assignment.Instance);

    /// <summary>
    /// Returns the data folder of an instance or of one of its programs. If the instance has several programs, each one that runs
    /// outside a container gets a subfolder. All others use the instance's folder itself.
    /// </summary>
    public string DataOf(Assignment assignment) => RootOf(assignment) + SubfolderOf(assignment);

    /// <summary>
    /// Returns the subfolder that holds a program's data, or an empty string if the program uses the instance's folder itself.
    /// </summary>
    public static string SubfolderOf(Assignment assignment)
    {
        if (assignment is not { Parent: not null, Spec: { Image: null, Folders: var folders } })
        {
            return "";
        }

        return folders.TryGetValue("", out var name) ? $"/{name}" : $"/{SpecRules.PrivateFolders}/{assignment.Owner.Part}";
    }

    public string LogsOf(InstanceId instance) => $"{Logs}/{instance}";
}
