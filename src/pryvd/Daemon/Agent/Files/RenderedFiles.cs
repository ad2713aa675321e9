using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>
/// Manages the folders that contain the instances' rendered configuration files. The daemon's Unix user owns the folders, so that
/// an instance cannot create a malicious link in them. The instance's Unix user owns only the files.
/// </summary>
internal sealed class RenderedFiles(AgentPaths paths)
{
    private const UnixFileMode Readable = (UnixFileMode)0b111_101_101;

    /// <summary>
    /// Maximum number of bytes that are read from an existing configuration file. This is more than a template may produce,
    /// because the file's owner may have appended to it.
    /// </summary>
    private const int MaxFileBytes = 4 * TemplateRenderer.MaxCharacters;

    /// <summary>Writes the file atomically, unless it is already up to date.</summary>
    /// <exception cref="IOException">The write failed, and the previous file remains.</exception>
    public void Put(Assignment assignment, FileSpec file, string content)
    {
        var path = PathOf(assignment.Instance, file);
        UserAccount? account = null;
        if (assignment.Spec.Image is not null)
        {
            account = ImageInfo.Read(paths.Version(VersionKey.For(assignment)))?.Account;
            if ((file.Uid ?? file.Gid) is not null)
            {
                account ??= UserAccount.Root;
                account = account with { User = (uint?)file.Uid ?? account.User, Group = (uint?)file.Gid ?? account.Group };
            }
        }
        else if ((file.Owner ?? assignment.Spec.User) is { } user)
        {
            account = UserAccount.Find(user);
        }

        var mode = (UnixFileMode)file.Mode;
        var bytes = Encoding.UTF8.GetBytes(content);
        AllowTraversal(assignment, account);
        var stat = FileStat.FromPath(path);
        var isOurs =
            stat is { IsFile: true }
            && stat.Owner == (account?.User ?? Libc.EffectiveUser())
            && (file.Gid is null || stat.Group == file.Gid);
        if (
            isOurs
            && stat!.Mode == mode
            && RegularFile.Read(path, bytes.Length) is { } existing
            && existing.AsSpan().SequenceEqual(bytes)
        )
        {
            return;
        }

        CreateFolders(assignment.Instance, file);
        if (file.Mount.Length > 0 && isOurs)
        {
            // Overwrites the file in place instead of replacing it. A running container has this file's inode mounted and would
            // not see a new file.
            File.SetUnixFileMode(path, mode);
            File.WriteAllBytes(path, bytes);
            return;
        }

        DurableFile.Write(path, bytes, mode, temporary =>
        {
            File.SetUnixFileMode(temporary, mode);
            account?.Chown(temporary, recursive: false);
        });
    }

    /// <summary>Returns the file's current content, or null if it does not exist.</summary>
    public string? Read(Assignment assignment, FileSpec file) =>
        RegularFile.Read(PathOf(assignment.Instance, file), MaxFileBytes) is { } content
            ? Encoding.UTF8.GetString(content)
            : null;

    /// <summary>Deletes all rendered files that the instance no longer needs.</summary>
    public void KeepOnly(Assignment assignment)
    {
        var folder = paths.FilesOf(assignment.Instance);
        var wanted = assignment.Spec.Files.Select(file => PathOf(assignment.Instance, file)).ToHashSet(StringComparer.Ordinal);
        if (Directory.Exists(folder))
        {
            Directory
                .GetFiles(folder, "*", SearchOption.AllDirectories)
                .Where(path => !wanted.Contains(path))
                .ToList()
                .ForEach(File.Delete);
        }
    }

    /// <param name="isLast">Whether no other program of the instance is left. The folders of parts are inside that of their parent.</param>
    public void Delete(InstanceId instance, bool isLast)
    {
        foreach (
            var folder in new[] { instance, isLast ? instance.Parent : instance }.Select(paths.FilesOf).Where(Directory.Exists)
        )
        {
            if (isLast || instance != instance.Parent)
            {
                DirectoryTree.Delete(folder);
            }
            else
            {
                Directory.GetFiles(folder).ToList().ForEach(File.Delete);
            }
        }
    }

    private string PathOf(InstanceId instance, FileSpec file) => $"{paths.FilesOf(instance)}/{file.Path}";

    /// <summary>
    /// Lets the instance's Unix user traverse the folders above its rendered files, including folders created before the
    /// component specified a user.
    /// </summary>
    private void AllowTraversal(Assignment assignment, UserAccount? account)
    {
        var parent = Path.GetDirectoryName(paths.FilesOf(assignment.Instance))!;
        if (!Directory.Exists(parent))
        {
            DurableFile.CreateFolder(parent);
        }

        if (account is not null || assignment.Spec.User is not null)
        {
            HomeFolders.AllowTraversal(paths.Data, parent);
        }
    }

    private void CreateFolders(InstanceId instance, FileSpec file)
    {
        for (
            var (at, segments) = (paths.FilesOf(instance), new Queue<string>(file.Path.Split('/')));
            segments.Count > 0;
            at = $"{at}/{segments.Dequeue()}"
        )
        {
            if (new DirectoryInfo(at).LinkTarget is { } target)
            {
                throw new IOException(
                    $"{at} is a link to {target}, but pryvd writes files only inside the project's own folder. Delete the link"
                );
            }

            Directory.CreateDirectory(at);
            File.SetUnixFileMode(at, Readable);
        }
    }
}
