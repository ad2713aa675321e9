using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>
/// The instances that hold the data of a project, or of some of its members. Backups, restores and clones cover all of them.
/// </summary>
/// <param name="Instances">Sorted, so the main member comes first. The first replica stands for all replicas.</param>
public sealed record DataSet(IReadOnlyList<InstanceId> Instances)
{
    /// <summary>Returns the instances with data that a stored spec asks for.</summary>
    public static DataSet Create(ComponentSpec stored) =>
        Create(Project.MemberSpecsOf(stored).Where(spec => spec.KeepsData).SelectMany(spec => spec.Instances()));

    /// <summary>Returns the instances with data that are assigned to nodes.</summary>
    public static DataSet Create(IEnumerable<Assignment> assignments) =>
        Create(assignments.Where(item => item.Spec.KeepsData).Select(item => item.Instance));

    /// <summary>
    /// Whether the data folders of a member hold anything that the application would miss. The main member of a project keeps its
    /// folder even if only the database has a volume.
    /// </summary>
    public static bool HasFiles(ComponentSpec member) => member.KeepsData && member.ProcessSpecs.Any(WritesFiles);

    public static bool WritesFiles(ProcessSpec service) =>
        !service.IsCache && (service.Image is null || StandIns.WritesData(service));

    private static DataSet Create(IEnumerable<InstanceId> replicas) =>
        new([.. replicas.Select(instance => instance.First).Distinct().Order()]);
}
