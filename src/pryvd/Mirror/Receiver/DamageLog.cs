using Pryvd.Mirror.Control;

namespace Pryvd.Mirror.Receiver;

/// <summary>Collects the first damage of each kind until the daemon asks for it.</summary>
internal sealed class DamageLog
{
    private readonly List<Damage> _found = [];

    public void Add(DamageKind kind, string path = "")
    {
        lock (_found)
        {
            if (!_found.Exists(damage => damage.Kind == kind))
            {
                _found.Add(new Damage(kind, path));
            }
        }
    }

    public List<Damage> Take()
    {
        lock (_found)
        {
            List<Damage> taken = [.. _found];
            _found.Clear();
            return taken;
        }
    }
}
