using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Mirror.Views;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Corrects the file owners in data that was copied from another node. Owners are stored as numeric ids, and the component's Unix
/// user may have a different id on this node. Without the correction, the program could not open its data.
/// </summary>
internal static class OwnershipMapper
{
    /// <summary>Checks that the instance's Unix users exist on this node.</summary>
    /// <exception cref="IOException">A user is missing.</exception>
    public static void RequireUsers(Assignment assignment) =>
        PartsWithUser(assignment).ToList().ForEach(part => UserAccount.Find(part.Spec.User!));

    /// <summary>
    /// Updates the owner of copied files that belonged to one of the instance's Unix users. Each file gets the id that the same
    /// user has on this node. Other files are left unchanged.
    /// </summary>
    /// <param name="home">A copy of the instance's data folder that is not in use yet.</param>
    /// <param name="record">A file that receives the changes, which the views of a history repeat.</param>
    /// <exception cref="IOException">The Unix user does not exist, or chown failed.</exception>
    public static void Remap(string home, Assignment assignment, string? record = null)
    {
        foreach (var part in PartsWithUser(assignment))
        {
            var (folder, account) = (home + AgentPaths.SubfolderOf(part), UserAccount.Find(part.Spec.User!));

            // pryvd makes the instance's Unix user the folder's owner at every start. The current owner id is therefore the id
            // that this user had on the previous node.
            if (
                FileStat.FromPath(folder) is { Owner: not 0 } previous
                && (previous.Owner, previous.Group) != (account.User, account.Group)
            )
            {
                if (record is not null)
                {
                    var subfolder = AgentPaths.SubfolderOf(part);
                    new OwnerChange(previous.Owner, previous.Group, account.User, account.Group, subfolder).AppendTo(record);
                }

                DirectoryTree.ChownRecursive(folder, previous, account.User, account.Group);
            }
        }
    }

    private static IEnumerable<Assignment> PartsWithUser(Assignment assignment) =>
        PartAssignments.For(assignment).Where(part => part.Spec is { KeepsData: true, Image: null, User: not null });
}
