using System.Security.Cryptography;
using Pryvd.Hosting;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Writes an artifact into the store. Data goes to a .part file, which is verified, flushed and renamed when complete. Disposing
/// keeps the .part file so that the transfer can resume.
/// </summary>
public sealed class ArtifactIntake : IDisposable
{
    private readonly string _part;
    private readonly string _whole;
    private readonly string _sha256;
    private readonly long _size;
    private readonly Action _end;
    private readonly FileStream _file;
    private readonly SpareRoom _room;

    internal ArtifactIntake(string part, string whole, string sha256, long size, Action end)
    {
        (_part, _whole, _sha256, _size, _end) = (part, whole, sha256, size, end);
        _room = new SpareRoom(Path.GetDirectoryName(part)!);
        try
        {
            _file = new FileStream(part, new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = FileShare.None, UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,

                // Unbuffered, so that closing the file does not retry a write that failed on a full disk.
                BufferSize = 0,
            });
            if (_file.Length > size)
            {
                _file.SetLength(0);
            }

            _file.Seek(0, SeekOrigin.End);
        }
        catch (IOException failure)
        {
            _file?.Dispose();
            end();
            throw ArtifactException.Of(failure, "An artifact could not be received", part);
        }

        try
        {
            _room.Require(size - Offset);
        }
        catch (ArtifactException)
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Number of bytes received so far.</summary>
    public long Offset => _file.Position;

    public bool IsComplete => Offset == _size;

    /// <exception cref="ArtifactException">The data exceeds the announced size, or the write failed.</exception>
    public void Write(ReadOnlySpan<byte> data)
    {
        if (Offset + data.Length > _size)
        {
            Restart();
            throw new ArtifactException($"More bytes arrived for the artifact {_sha256[..12]} than the {_size} that were announced; nothing was kept.", isFinal: true);
        }

        _room.Take(data.Length);
        try
        {
            _file.Write(data);
        }
        catch (IOException failure)
        {
            throw ArtifactException.Of(failure, $"The artifact {_sha256[..12]} could not be written", _part);
        }
    }

    /// <summary>Discards the bytes received so far.</summary>
    public void Restart()
    {
        _file.SetLength(0);
        _file.Seek(0, SeekOrigin.Begin);
    }

    /// <summary>Verifies the hash and adds the artifact to the store.</summary>
    /// <exception cref="ArtifactException">The content does not match its hash and was discarded.</exception>
    public async Task FinishAsync(CancellationToken cancel)
    {
        try
        {
            _file.Seek(0, SeekOrigin.Begin);
            var hash = Convert.ToHexStringLower(await SHA256.HashDataAsync(_file, cancel));
            if (hash != _sha256 || _file.Length != _size)
            {
                Restart();
                throw new ArtifactException(
                    $"The checksum of the artifact is wrong: expected SHA-256 {_sha256}, but the {_size} bytes received have {hash}. Nothing was kept; upload the file again.");
            }

            _file.Flush();
            DurableFile.Flush(_file.SafeFileHandle, _part);
            DurableFile.Rename(_part, _whole);
        }
        catch (IOException failure)
        {
            throw ArtifactException.Of(failure, $"The artifact {_sha256[..12]} could not be stored", _whole);
        }
    }

    public void Dispose()
    {
        try
        {
            _file.Dispose();
        }
        finally
        {
            _end();
        }
    }
}
