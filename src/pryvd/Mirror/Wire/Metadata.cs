using System.IO.Hashing;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>The changeable properties of a file, apart from its names and content.</summary>
/// <param name="Attributes">The extended attributes, ordered by name. ACLs and the <see cref="BirthTime"/> are among them.</param>
internal sealed record Metadata(
    uint Permissions,
    uint User,
    uint Group,
    Timestamp Modified,
    List<(string Name, byte[] Value)> Attributes
)
{
    /// <summary>For a file whose real metadata follows in a later change.</summary>
    public static readonly Metadata Placeholder = new(FolderCalls.PrivateFolder, 0, 0, default, []);

    /// <summary>The <see cref="BirthTime"/>, or 0 if it is not among the attributes.</summary>
    public long BornNs =>
        BirthTime.Decode(Attributes.Find(attribute => attribute.Name == BirthTime.AttributeName).Value)?.TotalNanoseconds ?? 0;

    public static Metadata WithoutAttributes(in FileStatus status) =>
        new(status.Permissions, status.User, status.Group, status.Modified, []);

    public static Metadata From(Descriptor file)
    {
        var metadata = WithoutAttributes(file.Stat());
        foreach (var name in MirroredNames(file).Order(StringComparer.Ordinal))
        {
            if (file.GetAttribute(name) is { } value)
            {
                metadata.Attributes.Add((name, value));
            }
        }

        return metadata;
    }

    public static Metadata Decode(ref ByteReader reader) =>
        new(
            reader.Read<uint>() & FileStatus.PermissionMask,
            reader.Read<uint>(),
            reader.Read<uint>(),
            reader.ReadTime(),
            reader.ReadList((ref item) => (item.ReadText(), item.ReadBytes().ToArray()))
        );

    /// <summary>Returns the metadata that a copy of the file must get.</summary>
    public static Metadata ForCopyOf(Descriptor file) => From(file).WithBirthTime(file.Stat());

    /// <summary>Adds the time at which the file was created, unless the file is a copy that has its original's.</summary>
    public Metadata WithBirthTime(in FileStatus status)
    {
        if (Attributes.Exists(attribute => attribute.Name == BirthTime.AttributeName) || BirthTime.Encode(status) is not { } born)
        {
            return this;
        }

        var attributes = new List<(string Name, byte[] Value)>(Attributes) { (BirthTime.AttributeName, born) };
        attributes.Sort((left, right) => string.CompareOrdinal(left.Name, right.Name));
        return this with { Attributes = attributes };
    }

    public ByteWriter Encode(ByteWriter writer) =>
        writer
            .Write(Permissions)
            .Write(User)
            .Write(Group)
            .WriteTime(Modified)
            .WriteList(Attributes, attribute => writer.WriteText(attribute.Name).WriteBytes(attribute.Value));

    public ReadOnlySpan<byte> Encode() => Encode(new ByteWriter()).Written;

    public UInt128 Hash() => XxHash128.HashToUInt128(Encode());

    /// <summary>The order matters: a new owner clears setuid bits and capabilities, and an ACL changes the permissions.</summary>
    public void ApplyTo(Descriptor file)
    {
        var status = file.Stat();
        var isOwnerChanged = (status.User, status.Group) != (User, Group);
        if (isOwnerChanged)
        {
            file.SetOwner(User, Group);
        }

        foreach (var name in MirroredNames(file).Where(name => !Attributes.Exists(attribute => attribute.Name == name)))
        {
            file.RemoveAttribute(name);
        }

        // The space for attributes is limited, and the service's own come first.
        foreach (var (name, value) in Attributes.OrderBy(attribute => attribute.Name == BirthTime.AttributeName))
        {
            try
            {
                file.SetAttribute(name, value);
            }
            catch (PosixException failure) when (failure.Error == Errno.NotPermitted && name == BirthTime.AttributeName)
            {
                MirrorLog.Write("The standby keeps no times of creation, because the mirror does not run as root.");
            }
            catch (PosixException failure)
                when (failure.Error is Errno.NotSupported or Errno.TooBig or Errno.Range or Errno.NoSpace)
            {
                // File systems have different limits for attributes. Failing here would block every later change.
                MirrorLog.Write($"An extended attribute of {value.Length} bytes is missing on the standby: {failure.Message}.");
            }
        }

        if (status.Type != FileType.Symlink && (isOwnerChanged || Attributes.Count > 0 || status.Permissions != Permissions))
        {
            file.SetPermissions(Permissions);
        }

        file.SetTimes(accessed: null, Modified);
    }

    /// <summary>Each machine labels its files for SELinux itself, and XFS lists every ACL under a second name.</summary>
    private static IEnumerable<string> MirroredNames(Descriptor file) =>
        file.AttributeNames()
            .Where(name => name is not ("security.selinux" or "trusted.SGI_ACL_FILE" or "trusted.SGI_ACL_DEFAULT"));
}
