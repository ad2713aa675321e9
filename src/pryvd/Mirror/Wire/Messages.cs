namespace Pryvd.Mirror.Wire;

/// <summary>The messages on a link. A later release may append fields, and both ends skip kinds that they do not know.</summary>
internal enum MessageKind : byte
{
    /// <summary>
    /// From the receiver: the id of the stream that it can resume, its position, its <see cref="ChangeKinds"/>, and the
    /// <see cref="Changes.StreamPlace"/> of its data. The stream, start and position of an unfinished catch-up may follow.
    /// </summary>
    Welcome = 1,

    /// <summary>From the receiver: an <see cref="Wire.Acknowledgement"/>.</summary>
    Acknowledgement = 2,

    /// <summary>From the receiver: its time.</summary>
    Ping = 3,

    /// <summary>From the receiver: <see cref="ListedFile"/>s. An empty message ends the list.</summary>
    Files = 4,

    /// <summary>From the receiver: the <see cref="BlockHashes"/> of one range.</summary>
    Hashes = 5,

    /// <summary>From the receiver: the id of a scrub that the sender should run, and its bytes per second.</summary>
    Scrub = 6,

    /// <summary>From the receiver, instead of a welcome: why it takes no changes.</summary>
    Refusal = 7,

    /// <summary>From the receiver: the content of one block, or nothing if it cannot read it.</summary>
    Block = 8,

    /// <summary>From the receiver: a <see cref="RangeRepair"/>.</summary>
    Repair = 9,

    /// <summary>From the sender: the stream continues at the position of the welcome. The number of intents follows.</summary>
    Resume = 16,

    /// <summary>From the sender: the stream's id, its next position, a true flag, and whether to pin the present state.</summary>
    BeginCatchUp = 18,

    /// <summary>From the sender: a path from the list of files, and an offset.</summary>
    HashRange = 19,

    /// <summary>From the sender: the changes so far make both folders equal. The number of intents follows.</summary>
    EndCatchUp = 20,

    /// <summary>From the sender: a position, whether a flush waits, whole <see cref="Change"/>s, and the number of intents.</summary>
    Changes = 21,

    /// <summary>From the sender: the time of a ping, and a position that covers all changes before that ping.</summary>
    Pong = 22,

    /// <summary>From the sender, in answer to the welcome: the <see cref="ChangeKinds"/> that it would send.</summary>
    Offer = 23,

    /// <summary>From the sender: a path from the list of files, and the offset of a block that its own disk cannot read.</summary>
    ReadBlock = 24,

    /// <summary>From the sender: the path of a file with unreadable blocks, and whether they were repaired.</summary>
    Unreadable = 25,

    /// <summary>From the sender: the unfinished catch-up of the welcome continues.</summary>
    ContinueCatchUp = 26,

    /// <summary>From the sender: asks for the root of the tree, to prepare a catch-up. A promoted tree adds its origin.</summary>
    OpenTree = 27,

    /// <summary>From the sender: asks for the entries of a listed folder.</summary>
    ListFolder = 28,

    /// <summary>From the sender: the catch-up asks no more about the tree from before it.</summary>
    ReleaseTree = 29,
}

internal enum ReceiverPhase : byte
{
    /// <summary>The received changes would be discarded by a failover.</summary>
    CatchingUp,

    /// <summary>The changes count, but so many are not applied yet that a failover would be slow.</summary>
    Applying,
    Ready,
}

/// <param name="Received">The position up to which the stream is in the journal.</param>
/// <param name="Durable">The position up to which the journal is flushed.</param>
internal readonly record struct Acknowledgement(long Received, long Durable, ReceiverPhase Phase)
{
    /// <summary>Makes a sender of any release leave sync, even if it has nothing to send.</summary>
    public static readonly Acknowledgement Unusable = new(0, 0, ReceiverPhase.CatchingUp);

    public static Acknowledgement Decode(ref ByteReader reader) =>
        new(reader.Read<long>(), reader.Read<long>(), reader.Read<ReceiverPhase>());

    public ByteWriter Encode(ByteWriter writer) => writer.Write(Received).Write(Durable).Write(Phase);
}
