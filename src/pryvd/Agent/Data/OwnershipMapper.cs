using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>
/// Fixes the ownership of data copied from another node. Owners are numeric, and the component's user may have a different id on
/// this node, in which case the program could not open its data.
/// </summary>
internal static class OwnershipMapper
{
    /// <exception cref="IOException">This node does not have a user that the instance needs.</exception>
    public static void RequireUsers(Assignment assignment) =>
        PartsWithUser(assignment).ToList().ForEach(part => UserAccount.Find(part.Spec.User!));

    /// <summary>Changes files owned by a part's user to that user's id on this node. Other files are left unchanged.</summary>
    /// <param name="home">A copy of the home that is not in use yet.</param>
    /// <exception cref="IOException">The user does not exist, or chown failed.</exception>
    public static void Remap(string home, Assignment assignment)
    {
        foreach (var part in PartsWithUser(assignment))
        {
            var (folder, account) = (home + AgentPaths.SubfolderOf(part), UserAccount.Find(part.Spec.User!));

            // The folder's owner identifies the old id, because each start changes the folder's owner to the instance's user.
            if (
                FileStat.FromPath(folder) is { Owner: not 0 } previous
                && (previous.Owner, previous.Group) != (account.User, account.Group)
            )
            {
                DirectoryTree.ChownRecursive(folder, previous, account.User, account.Group);
            }
        }
    }

    private static IEnumerable<Assignment> PartsWithUser(Assignment assignment) =>
        PartAssignments.For(assignment).Where(part => part.Spec is { KeepsData: true, Image: null, User: not null });
}
