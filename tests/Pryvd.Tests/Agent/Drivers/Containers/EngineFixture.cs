using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// A container engine with one tiny image, shared by all tests of a class. The engine starts lazily, so skipped tests start
/// nothing.
/// </summary>
public sealed class EngineFixture : IDisposable
{
    private readonly Lazy<(ContainerEngine Engine, string Image)> _made = new(() => Make(isApart: false));
    private readonly Lazy<(ContainerEngine Engine, string Image)> _apart = new(() => Make(isApart: true));

    public ContainerEngine Engine => _made.Value.Engine;

    /// <summary>Id of the image, which is the same in both engines.</summary>
    public string Image => _made.IsValueCreated ? _made.Value.Image : _apart.Value.Image;

    /// <summary>A second engine in its own network namespace, which can create container networks and open ports.</summary>
    public ContainerEngine Apart => _apart.Value.Engine;

    public void Dispose()
    {
        foreach (var engine in ((Lazy<(ContainerEngine Engine, string Image)>[])[_made, _apart]).Where(made => made.IsValueCreated))
        {
            engine.Value.Engine.Dispose();
        }
    }

    private static (ContainerEngine Engine, string Image) Make(bool isApart)
    {
        var engine = ContainerEngine.New(isApart: isApart);
        return (engine, Load(engine));
    }

    private static string Load(ContainerEngine engine)
    {
        var path = Path.GetTempFileName();
        try
        {
            var id = TinyImage.Write(path, "localhost/tiny:1");
            using var content = File.OpenRead(path);
            using var answer = new Engine(engine.Socket).Ask("POST", "/images/load", content, "application/x-tar");
            answer.Require();
            return id;
        }
        finally
        {
            File.Delete(path);
        }
    }
}
