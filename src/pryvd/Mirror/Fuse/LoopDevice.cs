using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Fuse;

/// <summary>An empty block device. Linux passes syncfs only to a FUSE mount that has one, and only from 6.18 on.</summary>
internal sealed unsafe record LoopDevice(string Path, Descriptor File) : IDisposable
{
    private const int MaxAttempts = 10;

    /// <summary>The device ends with its last user. Returns null if it would not help, or if the machine has no loop devices.</summary>
    public static LoopDevice? TryCreate()
    {
        const nuint findFree = 0x4C82;
        const nuint configure = 0x4C0A;
        const int configurationWords = 76;
        const int flagsWord = 15;
        const int clearsItself = 4;
        if (Environment.OSVersion.Version < new Version(6, 18))
        {
            return null;
        }

        try
        {
            using var control = Descriptor.OpenPath("/dev/loop-control", Posix.ReadWrite);
            using var content = new Descriptor(
                (int)Posix.Check(Posix.memfd_create(Posix.Text("pryvd"), flags: 1), "memfd_create")
            );
            var configuration = stackalloc int[configurationWords];
            (configuration[0], configuration[flagsWord]) = (content.Number, clearsItself);
            for (var attempt = 1; ; attempt++)
            {
                var path = $"/dev/loop{Posix.Check(Posix.ioctl(control.Number, findFree, null), "finding a loop device")}";
                using var device = Descriptor.OpenPath(path, Posix.ReadWrite);
                if (Posix.ioctl(device.Number, configure, configuration) == 0)
                {
                    return new LoopDevice(path, device.Share());
                }

                // Another program has taken the device meanwhile.
                if (Posix.LastError != Errno.Busy || attempt == MaxAttempts)
                {
                    throw new PosixException(Posix.LastError, "configuring a loop device");
                }
            }
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"syncfs returns before the data is flushed, which follows within two seconds: {failure.Message}.");
            return null;
        }
    }

    public void Dispose() => File.Dispose();
}
