"use strict";
(() => {
  const every = 10000, gone = document.getElementById("gone");
  let since = new Date(), next = 0;
  const show = (page) => {
    const old = document.querySelector("main"), main = page.querySelector("main");
    const focus = document.activeElement && document.activeElement.id;
    const parts = (of) => [...of.children].map((part) => part.id).join();
    if (parts(old) === parts(main)) {
      [...main.children].forEach((part, i) => {
        if (!old.children[i].isEqualNode(part)) old.children[i].replaceWith(part);
      });
    } else {
      old.replaceWith(main);
    }
    document.querySelector("h1").replaceWith(page.querySelector("h1"));
    document.querySelector("footer").replaceWith(page.querySelector("footer"));
    document.title = page.title;
    if (focus && document.activeElement.id !== focus) {
      const again = document.getElementById(focus);
      if (again) again.focus({ preventScroll: true });
    }
  };
  const look = async () => {
    clearTimeout(next);
    try {
      const answer = await fetch(location.href, { cache: "no-store", signal: AbortSignal.timeout(every) });
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      if (!answer.ok) throw new Error(answer.statusText);
      if (!page.getElementById("gone")) return location.reload();
      show(page);
      since = new Date();
      gone.hidden = true;
    } catch {
      gone.querySelector("span").textContent = since.toLocaleTimeString();
      gone.hidden = false;
    }
    next = setTimeout(look, every);
  };
  next = setTimeout(look, every);
  document.addEventListener("visibilitychange", () => document.hidden || look());
  const end = async () => {
    try {
      const answer = await fetch(document.body.dataset.end, { cache: "no-store" });
      if (answer.status === 200) return location.reload();
      if (answer.status === 204) end();
    } catch { }
  };
  if (document.body.dataset.end) end();
})();
