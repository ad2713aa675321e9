using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>
/// Manages the folders that contain the instances' rendered files. The folders belong to the daemon's user, so that an instance
/// cannot plant a link in them. Only the files belong to the instance's user.
/// </summary>
internal sealed class FileFolder(AgentPaths paths)
{
    private const UnixFileMode Readable = (UnixFileMode)0b111_101_101;

    /// <summary>Larger than the rendering limit, because the file's owner may have written more.</summary>
    private const int MostBytes = 4 * Rendering.MostCharacters;

    /// <summary>Writes the file atomically, unless it is already up to date.</summary>
    /// <exception cref="IOException">The write failed, and the previous file remains.</exception>
    public void Put(Assignment order, FileSpec file, string content)
    {
        var path = PathOf(order.Instance, file);
        UserAccount? account = null;
        if (order.Spec.Image is not null)
        {
            account = ImageFacts.Read(paths.Version(VersionKey.Of(order)))?.Account;
        }
        else if ((file.Owner ?? order.Spec.User) is { } user)
        {
            account = UserAccount.Find(user);
        }

        var mode = (UnixFileMode)file.Mode;
        var bytes = Encoding.UTF8.GetBytes(content);
        OpenWay(order, account);
        var facts = FileFacts.OfPath(path);
        var isOurs = facts is { IsFile: true } && facts.Owner == (account?.User ?? Libc.EffectiveUser());
        if (isOurs && facts!.Mode == mode && PlainFile.Read(path, bytes.Length) is { } former && former.AsSpan().SequenceEqual(bytes))
        {
            return;
        }

        MakeFolders(order.Instance, file);
        if (file.Mount.Length > 0 && isOurs)
        {
            // Written in place, because a running container has this inode mounted and would not see a replacement.
            File.SetUnixFileMode(path, mode);
            File.WriteAllBytes(path, bytes);
            return;
        }

        DurableFile.Write(path, bytes, mode, unnamed =>
        {
            File.SetUnixFileMode(unnamed, mode);
            account?.Own(unnamed, withContents: false);
        });
    }

    /// <summary>Returns the file's current content, or null if it does not exist.</summary>
    public string? Read(Assignment order, FileSpec file) => PlainFile.Read(PathOf(order.Instance, file), MostBytes) is { } content ? Encoding.UTF8.GetString(content) : null;

    /// <summary>Deletes all files that the assignment does not specify.</summary>
    public void KeepOnly(Assignment order)
    {
        var folder = paths.FilesOf(order.Instance);
        var kept = order.Spec.Files.Select(file => PathOf(order.Instance, file)).ToHashSet(StringComparer.Ordinal);
        if (Directory.Exists(folder))
        {
            Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Where(path => !kept.Contains(path)).ToList().ForEach(File.Delete);
        }
    }

    public void Delete(InstanceId instance)
    {
        if (Directory.Exists(paths.FilesOf(instance)))
        {
            WholeFolder.Delete(paths.FilesOf(instance));
        }
    }

    private string PathOf(InstanceId instance, FileSpec file) => $"{paths.FilesOf(instance)}/{file.Path}";

    /// <summary>Ensures that the instance's user can reach its files, even if the component did not name a user before.</summary>
    private void OpenWay(Assignment order, UserAccount? account)
    {
        var above = Path.GetDirectoryName(paths.FilesOf(order.Instance))!;
        if (!Directory.Exists(above))
        {
            DurableFile.CreateFolder(above);
        }

        if (account is not null || order.Spec.User is not null)
        {
            HomeFolders.OpenWays(paths.Data, above);
        }
    }

    private void MakeFolders(InstanceId instance, FileSpec file)
    {
        for (var (at, parts) = (paths.FilesOf(instance), new Queue<string>(file.Path.Split('/'))); parts.Count > 0; at = $"{at}/{parts.Dequeue()}")
        {
            if (new DirectoryInfo(at).LinkTarget is { } target)
            {
                throw new IOException($"{at} is a link to {target}, but files are only written inside the instance's own folder; delete the link");
            }

            Directory.CreateDirectory(at);
            File.SetUnixFileMode(at, Readable);
        }
    }
}
